# The image of MySQL lacks mysqlbinlog. So the server applies the events itself, as a replica does with its relay log.
case $(ask -e 'SELECT @@version' </dev/null) in
*MariaDB*) replica=SLAVE change='CHANGE MASTER TO MASTER_HOST = "none", MASTER_USE_GTID = no' ;;
*) replica=REPLICA change='CHANGE REPLICATION SOURCE TO SOURCE_HOST = "none"' ;;
esac
log=$(ask -e "SELECT COALESCE(@@relay_log_basename, CONCAT(@@datadir, @@hostname, '-relay-bin'))" </dev/null) &&
	owner=$(stat -c %u:%g "$(dirname "$log")") || exit 1
cat >"$log.000001" && echo "./${log##*/}.000001" >"$log.index" && chown "$owner" "$log.000001" "$log.index" ||
	fail 'the binary log cannot be stored'
size=$(stat -c %s "$log.000001")

# A replica leaves out the events of its own server ID.
ask -e "SET GLOBAL server_id = 4294967294; SET SESSION sql_mode = '';
	$change, RELAY_LOG_FILE = '${log##*/}.000001', RELAY_LOG_POS = 4; START $replica SQL_THREAD" </dev/null || exit 1
field() { printf '%s\n' "$status" | sed -n "s/^ *$1: //p"; }
while :; do
	status=$("$client" $as -E -e "SHOW $replica STATUS" </dev/null) || exit 1
	case $(field Last_SQL_Errno) in
	0) ;;
	3 | 5 | 1021 | 1026 | 1037 | 1038 | 1041 | 1114) fail "$(field Last_SQL_Error)" ;;
	*) refuse "$(field Last_SQL_Error | cut -c 1-400)" ;;
	esac
	case $(field Relay_Log_File) in *.000001) test "$(field Relay_Log_Pos)" -lt "$size" || break ;; *) break ;; esac
	test "$(field '[A-Za-z]*_SQL_Running')" = Yes || fail 'the server has stopped to apply the binary log'
	sleep 0.2
done
ask -e "STOP $replica; RESET $replica ALL" </dev/null && rm -f "$log".0* "$log.index"
