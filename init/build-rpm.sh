#!/bin/sh
# Makes an rpm of what init/install.sh installs, after init/build.sh.
#
#   init/build-rpm.sh [OPTION...]    into target/rpm/heartbeat-VERSION-1.ARCH.rpm
#
# The programs need the libc that they were built with, or a newer one: build on the oldest system that is to have them, or
# without a libc (init/README.md). Needs rpmbuild and binutils.
set -eu

source_dir=$(cd "$(dirname "$0")/.." && pwd)
to=$source_dir/target/rpm
# shellcheck source=build-options.sh
. "$source_dir/init/build-options.sh"
needs "install rpm-build (Debian: rpm) and binutils" rpmbuild strip

rpmbuild -bb --quiet --define "_topdir $work" --define "source $source_dir" --define "programs $from" \
	--define "version_of_source $version_of_source" --define "revision $revision" \
	"$source_dir/init/rpm/heartbeat.spec" >"$work/log" 2>&1 || {
	cat "$work/log" >&2
	exit 1
}
mkdir -p "$to"
package=$(find "$work/RPMS" -name '*.rpm')
mv "$package" "$to/"
echo "$to/${package##*/}"
