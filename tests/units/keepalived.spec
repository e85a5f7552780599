# Packs Debian's keepalived with the file list and the scriptlets that it has on Red Hat systems. The tests use this
# because they cannot download Red Hat's package.
%global debug_package %{nil}
%global __os_install_post %{nil}
%global _build_id_links none

Name:        keepalived
Version:     2.2.7
Release:     1
Summary:     keepalived for tests
License:     GPL-2.0-or-later
AutoReqProv: no

%description
keepalived for tests.

%package system
Summary:  What the packages require of a system that has no RPM database
Provides: %{requirements}

%description system
This package is empty.

%install
cd %{buildroot}
mkdir -p etc/keepalived etc/sysconfig usr/sbin usr/lib/systemd/system
cp %{tree}/usr/sbin/keepalived usr/sbin
sed -e /^Condition/d -e s/default/sysconfig/ -e s/DAEMON_ARGS/KEEPALIVED_OPTIONS/ \
	%{tree}/lib/systemd/system/keepalived.service >usr/lib/systemd/system/keepalived.service
echo '# sample' >etc/keepalived/keepalived.conf
echo 'KEEPALIVED_OPTIONS=-D' >etc/sysconfig/keepalived

%files
/usr/sbin/keepalived
/usr/lib/systemd/system/keepalived.service
%dir /etc/keepalived
%config(noreplace) /etc/keepalived/keepalived.conf
%config(noreplace) /etc/sysconfig/keepalived

%files system

%post
# Red Hat's preset disables the service.
if [ "$1" -eq 1 ]; then systemctl --no-reload disable keepalived.service; fi

%preun
if [ "$1" -eq 0 ]; then systemctl --no-reload disable --now keepalived.service; fi

%posttrans
systemctl daemon-reload
