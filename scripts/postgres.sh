#!/bin/sh
# Installs Postgres 15 for the tests of server/wal, where the system has that version. It creates and starts no cluster.
set -eu

[ ! -x /usr/lib/postgresql/15/bin/postgres ] || exit 0
if ! grep -qsx VERSION_CODENAME=bookworm /etc/os-release || [ "$(id -u)" != 0 ]; then
	echo "server/wal skips its tests with Postgres: they need root, and /usr/lib/postgresql/15 as on Debian 12" >&2
	exit 0
fi
conf=/etc/postgresql-common/createcluster.d/slipway-tests.conf
mkdir -p "${conf%/*}"
trap 'rm -f "$conf"' EXIT
trap 'exit 1' INT TERM
echo 'create_main_cluster = false' >"$conf"
"$(dirname "$0")/install.sh" postgresql-15
