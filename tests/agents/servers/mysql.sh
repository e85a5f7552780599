sql() { mariadb -NB -e "$1"; }
prepare() {
	install -d -o mysql /var/log/db
	cat >/var/log/db/my.cnf <<-END
		[mysqld]
		datadir = /var/log/db/data
		tmpdir = /var/log/db
		innodb_buffer_pool_size = 16M
		innodb_log_file_size = 8M
		skip_name_resolve
		log_bin = binlog
		server_id = $(uname -n | tr -cd 0-9)
		init_file = /var/log/db/init.sql
	END
	cat >/var/log/db/init.sql <<-END
		set sql_log_bin = 0;
		grant all on *.* to lab@'%' identified by 'lab', lab@localhost identified by 'lab';
		grant insert on test.* to client@'%' identified by 'lab';
		create table if not exists test.t (n int primary key);
	END
	mariadb-install-db --no-defaults --datadir=/var/log/db/data --innodb-log-file-size=8M --tmpdir=/var/log/db --user=mysql
}
prepared() { :; }
replicates() { sql "show processlist" | grep -q 'Binlog Dump'; }
rows() { sql "select n from test.t"; }
rejoin() { :; }
send() { timeout 1 mariadb --skip-ssl -h 10.77.0.160 -u client -plab -e "insert into test.t values ($1)"; }
crash() { read -r pid </run/mysqld/mysqld.pid; kill -9 $(ps -o ppid= "$pid") "$pid"; }
repair() { :; }
