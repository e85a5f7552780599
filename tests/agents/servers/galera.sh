sql() { mariadb -NB -e "$1"; }
prepare() {
	install -d -o mysql /var/log/db
	cat >/var/log/db/my.cnf <<-END
		[mysqld]
		datadir = /var/log/db/data
		tmpdir = /var/log/db
		binlog_format = row
		innodb_buffer_pool_size = 16M
		innodb_log_file_size = 8M
		wsrep_on = on
		wsrep_cluster_address = gcomm://node1,node2,node3
		wsrep_provider = /usr/lib/galera/libgalera_smm.so
		wsrep_provider_options = gcache.size=8M
		wsrep_node_address = $(hostname -i)
	END
	mariadb-install-db --defaults-file=/var/log/db/my.cnf --user=mysql --wsrep-on=off
}
prepared() { :; }
replicates() { sql "show status like 'wsrep_cluster_size'" | grep -qw 3 && crm_resource --wait -T 5; }
insert() { sql "create table if not exists test.t (n int primary key); replace into test.t values ($1)"; }
rows() { sql "select n from test.t"; }
writable() { insert -1; }
rejoin() { :; }
