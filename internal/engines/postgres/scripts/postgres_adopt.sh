# The new data get the settings that postgres_carry.sh has listed. They keep their own value of a setting that it only
# names, and lose those that have been reset since.
current=$(cat) || exit 1
case $current in *'# end') ;; *) exit 0 ;; esac
auto=$PGDATA/postgresql.auto.conf
names=$(printf '%s\n' "$current" | grep -v '[ =]')
kept=$(names="$names max_slot_wal_keep_size" awk '
	BEGIN { split(tolower(ENVIRON["names"]), all); for (i in all) keep[all[i]] = 1 }
	/^#/ || (tolower($1) in keep)' "$auto") || exit 1
{ printf '%s\n' "$kept"; printf '%s\n' "$current" | sed -n '/ = /p'; } >"$auto" && sync "$auto"
