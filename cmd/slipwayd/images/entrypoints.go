package images

// The entrypoints do what the documentation of the official images says, and no more. In particular, they initialise
// a data directory in place, and do not repair one whose first start was interrupted.

// entryHelpers are the functions that the entrypoints of databases share.
const entryHelpers = `#!/bin/sh
set -e
stop() { echo "$*" >&2; exit 1; }

# Each of these variables may also be in a file, whose name is in NAME_FILE.
from_files() {
	for name; do
		eval "file=\$${name}_FILE value=\$$name"
		[ -n "$file" ] || continue
		[ -z "$value" ] || stop "$name and ${name}_FILE are both set"
		value=$(cat "$file")
		export "$name=$value"
		unset "${name}_FILE"
	done
}

# Root gives the directories to the user of the server, and starts again as that user.
become() {
	owner=$1 directories=$2
	shift 2
	[ "$(id -u)" = 0 ] || return 0
	mkdir -p $directories
	chown -R "$owner" $directories
	exec su -s /bin/sh -c 'exec "$0" "$@"' -- "$owner" "$0" "$@"
}

# The files for the first start run in the order of their names. The arguments are the client that reads SQL.
first_files() {
	for file in /docker-entrypoint-initdb.d/*; do
		case $file in
		*.sh) if [ -x "$file" ]; then "$file"; else . "$file"; fi ;;
		*.sql) "$@" <"$file" ;;
		*.sql.gz) gunzip -c "$file" | "$@" ;;
		esac
	done
}
`

const postgresEntry = entryHelpers + `
case $1 in -*) set -- postgres "$@" ;; postgres) ;; *) exec "$@" ;; esac
from_files POSTGRES_USER POSTGRES_PASSWORD POSTGRES_DB POSTGRES_INITDB_ARGS
become postgres "$PGDATA /var/run/postgresql" "$@"
chmod 700 "$PGDATA"
shift
if [ ! -s "$PGDATA/PG_VERSION" ]; then
	export POSTGRES_USER="${POSTGRES_USER:-postgres}"
	export POSTGRES_DB="${POSTGRES_DB:-$POSTGRES_USER}"
	method=${POSTGRES_HOST_AUTH_METHOD:-scram-sha-256}
	[ -n "$POSTGRES_PASSWORD" ] || [ "$method" = trust ] || stop 'a new database needs POSTGRES_PASSWORD'
	secret=$(mktemp)
	printf '%s\n' "$POSTGRES_PASSWORD" >"$secret"
	eval 'initdb --username="$POSTGRES_USER" --pwfile="$secret"' "$POSTGRES_INITDB_ARGS"
	rm "$secret"
	echo "host all all all $method" >>"$PGDATA/pg_hba.conf"

	# This server listens only on its socket.
	postgres "$@" -c listen_addresses= &
	until pg_isready -q -U "$POSTGRES_USER" -d postgres; do
		kill -0 $!
		sleep 0.1
	done
	sql() { psql -X -v ON_ERROR_STOP=1 -U "$POSTGRES_USER" "$@"; }
	[ "$POSTGRES_DB" = postgres ] || echo 'CREATE DATABASE :"name"' | sql -v name="$POSTGRES_DB" postgres
	first_files sql "$POSTGRES_DB"
	kill -INT $!
	wait $!
fi
exec postgres -c listen_addresses='*' "$@"
`

// mariadbConfig is what a container changes in the configuration of the packages. As in the official image, the rest
// of it stays in force, such as pid-file, after which the server names its logs.
const mariadbConfig = `[mariadbd]
bind-address = *
skip-name-resolve
host-cache-size = 0
`

const mariadbEntry = entryHelpers + `
case $1 in -*) set -- mariadbd "$@" ;; mariadbd | mysqld) ;; *) exec "$@" ;; esac
for v in ROOT_PASSWORD ROOT_HOST DATABASE USER PASSWORD; do
	from_files "MARIADB_$v" "MYSQL_$v"
	eval "MARIADB_$v=\${MARIADB_$v:-\$MYSQL_$v}"
done
data=/var/lib/mysql
become mysql "$data /run/mysqld" "$@"
shift

# This server listens only on its socket.
begin_alone() {
	mariadbd "$@" --skip-networking &
	until mariadb -uroot -e 'SELECT 1' >/dev/null 2>&1; do
		kill -0 $!
		sleep 0.1
	done
}
end_alone() { kill $!; wait $!; }
text() { printf "'%s'" "$(printf %s "$1" | sed "s/['\\\\]/&&/g")"; }

if [ ! -d "$data/mysql" ]; then
	[ -n "$MARIADB_ROOT_PASSWORD$MARIADB_ALLOW_EMPTY_ROOT_PASSWORD" ] || stop 'a new database needs MARIADB_ROOT_PASSWORD'
	mariadb-install-db --datadir="$data" --auth-root-authentication-method=normal --skip-test-db --skip-name-resolve "$@"
	begin_alone "$@"
	{
		echo "SET sql_mode = 'ANSI_QUOTES'; DROP USER IF EXISTS root@'127.0.0.1', root@'::1';"
		for host in localhost "${MARIADB_ROOT_HOST:-%}"; do
			echo "GRANT ALL ON *.* TO root@$(text "$host") IDENTIFIED BY $(text "$MARIADB_ROOT_PASSWORD") WITH GRANT OPTION;"
		done
		[ -z "$MARIADB_DATABASE" ] || echo "CREATE DATABASE IF NOT EXISTS \"$MARIADB_DATABASE\";"
		if [ -n "$MARIADB_USER" ] && [ -n "$MARIADB_PASSWORD" ]; then
			account="$(text "$MARIADB_USER")@'%'"
			echo "CREATE USER $account IDENTIFIED BY $(text "$MARIADB_PASSWORD");"
			[ -z "$MARIADB_DATABASE" ] || echo "GRANT ALL ON \"$MARIADB_DATABASE\".* TO $account;"
		fi
	} | mariadb -uroot
	first_files env MYSQL_PWD="$MARIADB_ROOT_PASSWORD" mariadb -uroot $MARIADB_DATABASE
	end_alone
elif [ -n "$MARIADB_AUTO_UPGRADE" ] && ! grep -qs "^${MARIADB_VERSION%.*}\." "$data/mysql_upgrade_info"; then
	begin_alone "$@" --skip-grant-tables
	mariadb-dump -uroot mysql >"$data/system_mysql_backup.sql"
	mariadb-upgrade --upgrade-system-tables
	end_alone
fi
exec mariadbd "$@"
`

// redisEntry turns the protected mode off, as the program in the official image has it by default.
const redisEntry = entryHelpers + `
case $1 in -* | *.conf) set -- redis-server "$@" ;; redis-server) ;; *) exec "$@" ;; esac
become redis . "$@"
exec "$@" --protected-mode no
`

const memcachedEntry = `#!/bin/sh
case $1 in -*) set -- memcached "$@" ;; esac
exec "$@"
`
