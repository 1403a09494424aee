# This is the one list of what a database leaves behind when it gets other data files. All of them come from a dump.
! grep -qs '"Value"' "$(ask -e 'SELECT @@datadir' </dev/null)mysqld-auto.cnf" ||
	echo 'the settings of SET PERSIST are undone: use the option settings'
test "${change-}" != import || other_databases | sed 's/.*/the database & is lost, unless the dump has it/'
test "${change-}" = import || ask -e "SELECT CONCAT('the table ', table_schema, '.', table_name, ' loses its history')
	FROM information_schema.tables WHERE table_type = 'SYSTEM VERSIONED' ORDER BY 1 LIMIT 20" </dev/null
