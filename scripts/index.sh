#!/bin/sh
# Completes a directory of release files, so that any web server can publish it:
#   scripts/index.sh DIR
# adds install.sh, SHA256SUMS and the index files of a flat apt repository.
#   RELEASE_URL  where DIR will be published
#   APT_URL      where the newest release will always be; the default is RELEASE_URL
#   SIGNING_KEY  the gpg key that signs the checksums and the repository; without it, nothing is signed
set -eu
root=$(cd "$(dirname "$0")/.." && pwd)
export LC_ALL=C
epoch=${SOURCE_DATE_EPOCH:-$(git -C "$root" log -1 --format=%ct 2>/dev/null || echo 0)}
cd "$1"

key=
if [ -n "${SIGNING_KEY:-}" ]; then
	gpg --batch --export --export-options export-minimal -- "$SIGNING_KEY" >slipway.gpg
	key=$(base64 -w 0 slipway.gpg)
fi
url=${RELEASE_URL:-}
sha256sum slipway[-_]* >SHA256SUMS
sed -e "s|@URL@|${url%/}|; s|@APT_URL@|${APT_URL:-$url}|; s|@KEY@|$key|" \
	-e '/^@CHECKSUMS@$/{r SHA256SUMS' -e 'd;}' \
	-e "/^# @APT_FUNCTIONS@\$/{r $root/packaging/apt/install.sh" -e 'd;}' "$root/packaging/get.sh" >install.sh
sha256sum install.sh slipway[-_]* >SHA256SUMS

apt-ftparchive packages . | sed 's|^Filename: \./|Filename: |' >Packages
# The pin that slipwayd apt-pin writes refers to this origin.
apt-ftparchive release . -o APT::FTPArchive::Release::Origin=Slipway -o APT::FTPArchive::Release::Label=Slipway \
	-o APT::FTPArchive::Release::Date="$(date -Ru -d "@$epoch")" >index
mv index Release

if [ -n "$key" ]; then
	gpg --batch --local-user "$SIGNING_KEY" --armor --detach-sign SHA256SUMS
	gpg --batch --local-user "$SIGNING_KEY" --clearsign --output InRelease Release
fi
