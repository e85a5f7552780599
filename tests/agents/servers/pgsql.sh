# /var/log is private to the node, and survives a power failure.
data=/var/log/db/data
pg() { runuser -u postgres -- env PATH="/usr/lib/postgresql/15/bin:$PATH" PGHOST=/var/log/db "$@"; }
sql() { pg psql -qAt -c "$1"; }
copy_of() { rm -rf $data /var/log/db/tmp /var/log/db/.s.*; pg pg_basebackup -h "$1" -D $data -c fast -N; }
create() {
	install -d -o postgres /var/log/db
	if [ "$(uname -n)" != node1 ]; then copy_of node1; return; fi
	pg initdb -N -A trust $data
	cat >>$data/postgresql.conf <<-END
		listen_addresses = '*'
		unix_socket_directories = '/var/log/db'
		shared_buffers = 16MB
		dynamic_shared_memory_type = mmap
		wal_keep_size = 64
	END
	echo "host replication,all all 10.77.0.0/24 trust" >>$data/pg_hba.conf
	pg pg_ctl -D $data -l /var/log/db/log start
	sql "create table t (n int)"
}
prepare() { create; }
prepared() { pg pg_ctl -D $data stop; }
replicates() { crm_mon -1A | grep -q 'STREAMING|SYNC' && crm_mon -1A | grep -q HS:sync; }
insert() { sql "insert into t values ($1)"; }
rows() { sql "select n from t"; }
writable() { sql "set synchronous_commit = local; insert into t values (-1)"; }
rejoin() { copy_of "$1"; install -d -o postgres /var/log/db/tmp; pg touch /var/log/db/tmp/rep_mode.conf /var/log/db/tmp/recovery.conf; }
send() { timeout 1 /usr/lib/postgresql/15/bin/psql -h 10.77.0.160 -U postgres -c "insert into t values ($1)"; }
crash() {
	read -r pid <$data/postmaster.pid
	children=$(pgrep -P "$pid")
	kill -9 "$pid"
	# A client's backend may have exited in the meantime.
	for child in $children; do kill -9 "$child" || true; done
}
# The agent refuses to start a former master until its data has been replaced.
repair() { rejoin "$1"; crm_resource --cleanup -r db -N "$(uname -n)"; }
