#!/bin/sh
# Installs or upgrades Slipway as the Debian package does: the programs, the systemd units and the manuals. The settings
# in /etc/slipway and all data stay. Services that run are restarted; routers and containers go on.
#   sh install.sh [--ignore-missing]
# With DESTDIR set, it installs below that directory and restarts nothing.
set -eu
cd "$(dirname "$0")"
umask 022
PATH=$PATH:/usr/sbin:/sbin
to=${DESTDIR:-}

fail() {
	echo "slipway: $*" >&2
	exit 1
}

case $* in
"" | --ignore-missing) ;;
*) fail "usage: sh install.sh [--ignore-missing]" ;;
esac
case $to in
"" | /*) ;;
*) fail "DESTDIR=$to is not an absolute path" ;;
esac
[ -n "$to" ] || [ "$(id -u)" = 0 ] || fail "only root can install; type: sudo sh $0"
[ ! -e "$to/var/lib/dpkg/info/slipway.md5sums" ] ||
	fail "this machine has the Debian package of Slipway; upgrade it with the .deb file"
version=$(files/usr/bin/slipwayd version 2>/dev/null) ||
	fail "these programs do not run on this machine ($(uname -m)); take the file for its architecture, and unpack it where programs may run"

missing=
for need in containerd:containerd runc:runc nft:nftables ip:iproute2 mount:util-linux; do
	command -v "${need%:*}" >/dev/null || missing="$missing, ${need%:*} (package ${need#*:})"
done
if [ -n "$missing" ]; then
	[ $# -gt 0 ] || fail "nothing was installed, because these programs are missing: ${missing#, }; install them, or add --ignore-missing"
	echo "slipway: a node needs these programs, which are missing: ${missing#, }" >&2
fi

before=
[ ! -e "$to/usr/bin/slipwayd" ] || before=yes
# The files in /etc are only for apt.
find files -type f ! -path 'files/etc/*' | while read -r file; do
	path=${file#files}
	case $path in /lib/*) path=/usr$path ;; esac
	mode=0644
	case $path in /usr/bin/* | */pools/*) mode=0755 ;; esac
	mkdir -p "$to${path%/*}"
	# A program that runs cannot be written to, and none may ever be there in part.
	install -m $mode "$file" "$to$path.new"
	mv -f "$to$path.new" "$to$path"
done
DPKG_ROOT=$to sh postinst configure "$before"

for unit in slipway-server.service slipway-agent.service; do
	if [ -f "$to/etc/systemd/system/$unit" ]; then
		echo "slipway: /etc/systemd/system/$unit hides the new unit; remove it, then: systemctl daemon-reload" >&2
	fi
done
if [ -z "$to" ] && [ ! -d /run/systemd/system ]; then
	echo "slipway: systemd does not run here; start or restart the commands in /usr/lib/systemd/system/slipway-*.service yourself" >&2
fi
echo "slipway: installed $version"
