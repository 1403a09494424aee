#!/bin/sh
# unpack.sh DIR PACKAGE...: unpacks packages of Debian into DIR, with those that they need and this machine lacks.
# Nothing is installed, so no daemon starts.
set -eu
dir=$1
shift
mkdir -p "$dir/debs"
cd "$dir"
missing=$(apt-get install --simulate --no-install-recommends "$@" | awk '$1 == "Inst" { print $2 }')
# shellcheck disable=SC2086 # a list of names
(cd debs && apt-get download -qq "$@" $missing)
for deb in debs/*.deb; do
	dpkg-deb --fsys-tarfile "$deb" | tar -x
done
rm -r debs
