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
