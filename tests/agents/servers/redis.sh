# The agent has the server look up the host "no-such-master", and a lab has no name server to wait for.
no_names() { mount --bind /dev/null /etc/resolv.conf; }
prepare() {
	no_names
	install -d -o redis /var/log/db
	printf '%s\n' "dir /var/log/db" "dbfilename dump.rdb" "protected-mode no" "repl-diskless-sync-delay 0" >/var/log/db/redis.conf
}
prepared() { :; }
replicates() { redis-cli info replication | grep -q state=online && [ "$(crm_mon -1A | grep -c master-db)" = 2 ]; }
# Acknowledged is what the copy has.
insert() { [ "$(printf '%s\n' "sadd t $1" "wait 1 20000" | redis-cli | tail -n 1)" = 1 ]; }
rows() { redis-cli smembers t; }
writable() { [ "$(redis-cli set x 1)" = OK ]; }
rejoin() { no_names; }
