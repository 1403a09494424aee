#!/bin/sh
# proxies.sh DIR: puts the proxies that e2e/peers compares the router with into DIR, and the load generator wrk.
# Debian's packages are only unpacked, so no service starts. Traefik is from conda-forge.
set -eu
[ ! -e "$1/complete" ] || exit 0
command -v micromamba >/dev/null || { echo "install micromamba, which fetches Traefik" >&2; exit 1; }
rm -rf "$1"
mkdir -p "$1/debs"
cd "$1"
packages="caddy haproxy nginx wrk"
# shellcheck disable=SC2086 # lists of names
missing=$(apt-get install --simulate --no-install-recommends $packages | awk '$1 == "Inst" { print $2 }')
# shellcheck disable=SC2086
(cd debs && apt-get download -qq $packages $missing)
for deb in debs/*.deb; do
	dpkg-deb --fsys-tarfile "$deb" | tar -x
done
rm -r debs
micromamba create -q -y -p "$PWD/traefik" --override-channels -c conda-forge traefik=3.7.1
touch complete
