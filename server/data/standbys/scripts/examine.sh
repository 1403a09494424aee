
# examine runs on a standby. It fails if that cannot write, or cannot tell. Otherwise it writes the fault of the primary
# as in package standbys, whether that has sent much WAL meanwhile, and whether the disk here is nearly full.
examine() {
	limited="timeout $within"
	received="coalesce(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn())"
	before=$(sql -c "$write" -c "SELECT $received") || fail 'it cannot write'
	there -c "$write" 2>/dev/null
	case $? in
	0) fault=0 ;;
	124 | 143) fault=1 ;;
	1) there -c 'SELECT 1' >/dev/null && fault=2 || fail 'the primary refuses to be examined' ;;
	*) pg_isready -q -t 1 -h "$primary" && fail 'the primary refuses the login of the standby'; fault=1 ;;
	esac
	busy=$(sql -c "SELECT $received - '$before' > 256 * 1024") || exit 1
	echo "$fault $busy $(df -Pk "$data" | awk 'END { print ($(NF - 2) < 64 * 1024) ? "t" : "f" }')"
}
