#!/bin/sh
# proxies.sh DIR: puts the proxies that e2e/peers compares the router with into DIR, and the load generator wrk.
# Debian's packages are only unpacked, so no service starts. Traefik is from conda-forge.
set -eu
"$(dirname "$0")/unpack.sh" "$1" caddy haproxy nginx wrk
cd "$1"
[ ! -x traefik/bin/traefik ] || exit 0
command -v micromamba >/dev/null || { echo "install micromamba, which fetches Traefik" >&2; exit 1; }
micromamba create -q -y -p "$PWD/traefik" --override-channels -c conda-forge traefik=3.7.1
