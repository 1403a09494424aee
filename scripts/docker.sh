#!/bin/sh
# docker.sh DIR: unpacks Debian's Docker into DIR, for e2e/peers. Nothing is installed, so no daemon starts, and the
# firewall of this machine stays as it is.
set -eu
[ ! -e "$1/complete" ] || exit 0
rm -rf "$1"
mkdir -p "$1/debs"
cd "$1"
missing=$(apt-get install --simulate --no-install-recommends docker.io | awk '$1 == "Inst" { print $2 }')
# shellcheck disable=SC2086 # a list of names
(cd debs && apt-get download -qq docker.io $missing)
for deb in debs/*.deb; do
	dpkg-deb --fsys-tarfile "$deb" | tar -x
done
rm -r debs
touch complete
