fail() { printf '%s\n' "$*" >&2; exit 1; }
data=${PGDATA:?}
# Of the files in $roles, Postgres reads that of the highest revision last. So a late order never wins, without a lock.
roles=$data/slipway.roles
own() { chown "$(stat -c %u:%g "$data")" "$@"; }

# put FILE writes a file in one step, and waits for the disk.
put() {
	part=$(dirname "$1")/.part$$
	(umask 077; cat >"$part") && own "$part" && sync "$part" && mv "$part" "$1" && sync "$(dirname "$1")" ||
		fail "$1 cannot be written"
}

# install_role REVISION reads the settings of a revision.
install_role() {
	test -e "$data/slipway-standby.conf" || rm -rf "$roles"
	mkdir -p "$roles" && own "$roles" || fail "$roles cannot be created"
	put "$roles/$(printf %020d "$1").conf"
	test -e "$data/slipway-standby.conf" || echo "include_dir 'slipway.roles'" | put "$data/slipway-standby.conf" || exit 1
	line="include_if_exists 'slipway-standby.conf'"
	grep -qx "$line" "$data/postgresql.conf" || { cat "$data/postgresql.conf" && printf '\n%s\n' "$line"; } |
		put "$data/postgresql.conf" || exit 1
}

# timeline writes the newest timeline of the data. Each promotion raises it.
timeline() {
	last=$(ls "$data/pg_wal" | sed -n 's/\.history$//p' | tail -n 1)
	echo $((0x${last:-1}))
}

# refuse_primary ends with 66 if the data are those of a primary. It writes their timeline if the rack gave them that role.
refuse_primary() {
	test -e "$data/standby.signal" && return
	which=
	if grep -qsE "^(synchronous_standby_names = '(ANY .*)?'|# primary)$" "$roles/$(ls "$roles" 2>/dev/null | tail -n 1)"; then
		which=" of timeline $(timeline)"
		timeline
	fi
	echo "error: these data are those of a primary$which, which the servers have forgotten; see: slipway status" >&2
	exit 66
}
