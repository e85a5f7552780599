# For init/build-rpm.sh, which says where the source and the programs are.
%global debug_package %{nil}
%global __os_install_post %{nil}
%global _build_id_links none
%{!?_unitdir:%global _unitdir /usr/lib/systemd/system}
Name:      heartbeat
# The version of Linux-HA heartbeat is 3.0.6.
Epoch:     1
Version:   %{version_of_source}
Release:   %{revision}
Summary:   Keeps a service alive when its machine dies
License:   MIT OR Apache-2.0
URL:       https://heartbeat.invalid
Requires(pre): shadow-utils
Requires:  iproute
Requires:  systemd
Recommends: logrotate
Provides:  crmsh
Provides:  pacemaker-cli
Conflicts: cluster-glue
Conflicts: crmsh
Conflicts: pacemaker
Conflicts: pacemaker-cli
Obsoletes: heartbeat-libs < 1:0
Obsoletes: heartbeat-devel < 1:0

%description
Two machines, one service: when one machine dies, the other has the service's
address and its programs within the time you set.

This is the maintained replacement of Linux-HA heartbeat 3.0.6. It reads the
same ha.cf, haresources and authkeys, has the same commands and speaks the
same packets, so that a running cluster is changed over node by node.

%install
DESTDIR=%{buildroot} PREFIX=/usr sh "%{source}/init/install.sh" --from "%{programs}"
cd %{buildroot}
# rpm has its own list of files; systemd starts the daemon, and /etc/init.d is a link of another package.
rm -r usr/lib/heartbeat/installed etc/rc?.d etc/init.d
# For "respawn" lines and cron jobs of heartbeat 3.0.6.
mkdir -p usr/lib64/heartbeat
for name in heartbeat ipfail dopd drbd-peer-outdater send_arp; do
	ln -s ../../lib/heartbeat/$name usr/lib64/heartbeat/$name
done
install -D -m 644 "%{source}/init/rpm/firewalld.xml" usr/lib/firewalld/services/heartbeat.xml
{
	find etc -type f -printf '%%%%config(noreplace) /%%p\n'
	find etc -type l -printf '/%%p\n'
	find usr -path usr/share/man -prune -o -path usr/share/doc -prune -o ! -type d ! -path usr/lib/heartbeat/cl_status -printf '/%%p\n'
	find usr/share/man ! -type d -printf '%%%%doc /%%p*\n'
	find usr/share/doc -type f -printf '%%%%doc /%%p\n'
	find etc/ha.d usr -type d \( -name heartbeat -o -path 'etc/ha.d*' -o -path 'usr/lib/firewalld*' -o -path 'usr/lib/ocf*' \) -printf '%%%%dir /%%p\n'
} >%{_builddir}/files

%files -f %{_builddir}/files
%attr(2755,root,haclient) /usr/lib/heartbeat/cl_status
%dir /var/lib/heartbeat

%pre
if [ -f /usr/lib/heartbeat/installed ]; then
	echo "init/install.sh has installed here: run init/install.sh --uninstall first; configuration and state are kept" >&2
	exit 1
fi
# Linux-HA heartbeat 3.0.6 cannot be stopped any more once its files are replaced.
if [ ! -e /usr/lib/heartbeat/init ] && kill -0 "$(tr -dc 0-9 </run/heartbeat.pid 2>/dev/null)" 2>/dev/null; then
	echo "heartbeat 3.0.6 runs on this node: give its resources to the other node (hb_standby), stop it, then install again" >&2
	exit 1
fi
getent group haclient >/dev/null || groupadd -r haclient
getent passwd hacluster >/dev/null ||
	useradd -r -g haclient -d /var/lib/heartbeat -s /sbin/nologin -c heartbeat hacluster

%post
if [ "$1" -eq 1 ]; then systemctl --no-reload preset heartbeat.service >/dev/null 2>&1 || :; fi
if [ -d /run/systemd/system ]; then systemctl daemon-reload || :; fi

%preun
# The last one goes: in order, so that the other node takes over. An upgrade stops nothing.
if [ "$1" -eq 0 ]; then
	/usr/lib/heartbeat/init stop || exit 1
	if [ -d /run/systemd/system ]; then systemctl stop hb_vrrp.service || exit 1; fi
	systemctl --no-reload disable heartbeat.service hb_vrrp.service >/dev/null 2>&1 || :
fi

%postun
if [ -d /run/systemd/system ]; then systemctl daemon-reload || :; fi
