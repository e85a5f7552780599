# The agent makes the server look up the host "no-such-master", which would block because a lab has no name server.
no_names() { mount --bind /dev/null /etc/resolv.conf; }
prepare() {
	no_names
	install -d -o redis /var/log/db
	printf '%s\n' "dir /var/log/db" "dbfilename dump.rdb" "protected-mode no" "repl-diskless-sync-delay 0" \
		"appendonly yes" >/var/log/db/redis.conf
}
prepared() { :; }
replicates() { redis-cli info replication | grep -q state=online && [ "$(crm_mon -1A | grep -c master-db)" = 2 ]; }
# A write counts as acknowledged once the replica has it.
insert() { [ "$(printf '%s\n' "sadd t $1" "wait 1 20000" | redis-cli | tail -n 1)" = 1 ]; }
rows() { redis-cli smembers t; }
writable() { [ "$(redis-cli set x 1)" = OK ]; }
rejoin() { no_names; }
send() { [ "$(timeout 1 redis-cli -h 10.77.0.160 sadd t "$1")" = 1 ]; }
crash() { kill -9 "$(cat /run/redis/redis-server.pid)"; }
repair() { :; }
