#!/bin/sh
# Makes a Debian package of what init/install.sh installs, after init/build.sh.
#
#   init/build-deb.sh [OPTION...]    into target/debian/heartbeat_2%3aVERSION-1_ARCH.deb
#
# It takes the place of Debian's heartbeat 3.0.6, whose version is 1:3.0.6-13: hence the 2: before ours. Needs dpkg-dev and
# binutils. DEBFULLNAME and DEBEMAIL name who maintains it.
set -eu

source_dir=$(cd "$(dirname "$0")/.." && pwd)
to=$source_dir/target/debian
# shellcheck source=build-options.sh
. "$source_dir/init/build-options.sh"
needs "apt-get install dpkg-dev binutils" dpkg-deb dpkg-shlibdeps strip

# The same tree gives the same package.
SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git -C "$source_dir" log -1 --format=%ct 2>/dev/null || date +%s)}
export SOURCE_DATE_EPOCH

version=2:$version_of_source-$revision
arch=$(dpkg --print-architecture)
mkdir -p "$to"
tree=$work/tree
doc=$tree/usr/share/doc/heartbeat

# What is another's business in a package: the list of files is dpkg's, the links in rcN.d are update-rc.d's.
leave_out() {
	rm "$tree/usr/lib/heartbeat/installed" "$doc/LICENSE-MIT" "$doc/LICENSE-APACHE"
	rm -r "$tree"/etc/rc?.d
}

# Debian's places and forms.
debian_forms() {
	mkdir -p "$tree/lib/systemd"
	mv "$tree/usr/lib/systemd/system" "$tree/lib/systemd/system"
	rmdir "$tree/usr/lib/systemd"
	find "$tree/usr/share/man" -type f | while read -r page; do
		other=$(sed -n '1s/^\.so //p' "$page")
		if [ -n "$other" ]; then
			rm "$page"
			ln -s "${other#*/}.gz" "$page.gz"
		else
			gzip -9n "$page"
		fi
	done
	cat >"$doc/changelog.Debian" <<-END
		heartbeat ($version) unstable; urgency=medium

		  * Made from the source tree; hb_migrate(7) says what an upgrade needs.

		 -- $maintainer  $(date -u -R -d "@$SOURCE_DATE_EPOCH")
	END
	gzip -9n "$doc/changelog.Debian"
	cp "$source_dir/init/deb/copyright" "$doc/copyright"
	mkdir -p "$tree/usr/share/lintian/overrides"
	cp "$source_dir/init/deb/lintian-overrides" "$tree/usr/share/lintian/overrides/heartbeat"
}

# dpkg keeps no links among the files that a site may change: postinst makes those of /etc, where nothing else is.
links_of_etc() {
	# resource-agents has a file of this name, and keeps it.
	mv "$tree/etc/ha.d/shellfuncs" "$tree/usr/share/heartbeat/shellfuncs"
	ln -s /usr/share/heartbeat/shellfuncs "$tree/etc/ha.d/shellfuncs"
	find "$tree/etc" -type l | sort | while read -r link; do
		echo "${link#"$tree"} $(readlink "$link")"
		rm "$link"
	done
}

# The programs and pages that other packages have, too: theirs are put aside while ours are installed.
foreign() { # OF_PACKAGE PATH...
	package=$1
	shift
	for path in "$@"; do
		if [ ! -e "$tree$path" ] && [ ! -L "$tree$path" ]; then continue; fi
		case $path in
		*.8.gz) echo "$package $path ${path%.8.gz}.$package.8.gz" ;;
		*) echo "$package $path $path.$package" ;;
		esac
	done
}

libraries() {
	mkdir -p "$work/shlibs/debian"
	printf 'Source: heartbeat\n\nPackage: heartbeat\nArchitecture: any\n' >"$work/shlibs/debian/control"
	# Of static programs it says that they need nothing, on stderr.
	(cd "$work/shlibs" && find "$tree/usr/lib/heartbeat" -type f -perm -u+x -exec dpkg-shlibdeps -O {} + 2>/dev/null) |
		sed -n 's/^shlibs:Depends=/, /p'
}

# A script of the package, with the lists of this tree in it.
script() { # NAME
	sed -e "s|@VERSION@|$version|g" -e "/^@LINKS@\$/{r $work/links" -e 'd}' -e "/^@FOREIGN@\$/{r $work/foreign" -e 'd}' \
		"$source_dir/init/deb/$1" >"$tree/DEBIAN/$1"
	chmod 755 "$tree/DEBIAN/$1"
}

control() {
	mkdir "$tree/DEBIAN"
	for name in preinst postinst prerm postrm; do script "$name"; done
	find "$tree/etc" -type f | sed "s|^$tree||" | sort >"$tree/DEBIAN/conffiles"
	(cd "$tree" && find . -path ./DEBIAN -prune -o -path ./etc -prune -o -type f -print | sed 's|^\./||' | sort |
		xargs -d '\n' md5sum) >"$tree/DEBIAN/md5sums"
	size=$(du -sk --exclude=DEBIAN "$tree" | cut -f 1)
	sed -e "s|@VERSION@|$version|" -e "s|@ARCH@|$arch|" -e "s|@SIZE@|$size|" -e "s|@MAINTAINER@|$maintainer|" \
		-e "s|@LIBRARIES@|$(libraries)|" "$source_dir/init/deb/control" >"$tree/DEBIAN/control"
}

maintainer="${DEBFULLNAME:-heartbeat maintainers} <${DEBEMAIL:-maintainers@heartbeat.invalid}>"
DESTDIR=$tree PREFIX=/usr sh "$source_dir/init/install.sh" --from "$from" >/dev/null
leave_out
debian_forms
links_of_etc >"$work/links"
{
	foreign cluster-glue /usr/sbin/meatclient /usr/share/man/man8/meatclient.8.gz /usr/lib/heartbeat/lrmd
	foreign cluster-glue /usr/sbin/hb_report /usr/share/man/man8/hb_report.8.gz
	foreign resource-agents /usr/libexec/heartbeat/send_arp
	foreign drbd-utils /usr/share/man/man8/drbddisk.8.gz
} >"$work/foreign"
control
package=$to/heartbeat_$(echo "$version" | sed 's/:/%3a/')_$arch.deb
dpkg-deb --root-owner-group -Zxz -z2 --build "$tree" "$package" >/dev/null
echo "$package"
