#!/bin/sh
# Puts promtool from Debian's package into a directory. Installing the package would start a Prometheus server.
set -eu

to=$(realpath -m "$1")
mkdir -p "$to"
if found=$(command -v promtool); then
	ln -sf "$found" "$to/promtool"
	exit 0
fi
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
chmod 777 "$work" # apt downloads as another user
cd "$work"
download() { apt-get download -qq promtool 2>/dev/null || apt-get download -qq prometheus; }
download || { apt-get update -qq && download; }
dpkg-deb --fsys-tarfile ./*.deb | tar -x ./usr/bin/promtool
mv usr/bin/promtool "$to/"
