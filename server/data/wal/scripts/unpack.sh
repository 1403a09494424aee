# Unpacks a base backup from the input. It leaves the files of a server that runs alone.
set -e
mkdir -p "$PGDATA"
cd "$PGDATA"
test ! -e postmaster.pid || { echo 'a database runs in this process' >&2; exit 1; }
rm -rf ./* ./.[!.]*
tar -xf -
cat >/dev/null
