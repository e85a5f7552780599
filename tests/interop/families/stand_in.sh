#!/bin/sh
# Every resource script of a site except IPaddr. It writes each change to the journal.
lab=@LAB@
name=${0##*/}
[ $# = 1 ] || name=${1##*/}
for verb; do :; done
read -r node </proc/sys/kernel/hostname

# The devices that it cannot start without, the users that prevent its stop, and the users that its stop kills.
devices='' holders='' victims='' start_seconds=0 stop_seconds=0
# shellcheck source=/dev/null
. "$lab/resource.$name"

note() {
	read -r now _ </proc/uptime
	echo "$now $node $*" >>"$lab/journal"
}

is_up() {
	[ -e "/run/up.$1" ]
}

fail() {
	note "$name" "$1"
	exit 1
}

start() {
	note "$name" starting
	for device in $devices; do is_up "$device" || fail failed; done
	sleep "$start_seconds"
	[ ! -e "$lab/broken.$name" ] || fail failed
	: >"/run/up.$name"
	note "$name" up
}

stop() {
	for user in $holders; do ! is_up "$user" || fail busy; done
	for user in $victims; do
		if is_up "$user"; then
			rm "/run/up.$user"
			note "$user" killed
		fi
	done
	note "$name" stopping
	sleep "$stop_seconds"
	rm "/run/up.$name"
	note "$name" down
}

case $verb in
start) is_up "$name" || start ;;
stop) ! is_up "$name" || stop ;;
status) if is_up "$name"; then echo running; else echo stopped; exit 3; fi ;;
*) exit 2 ;;
esac
