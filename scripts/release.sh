#!/bin/sh
# Builds all that can be published:
#   scripts/release.sh VERSION OUT
# replaces the directory OUT. The same source and tools give the same bytes, except for the signatures. index.sh
# explains RELEASE_URL, APT_URL and SIGNING_KEY.
set -eu
version=$1 out=$2
cd "$(dirname "$0")/.."
go=${GO:-go}
umask 022
export LC_ALL=C
# No setting of this machine may reach the programs.
export CGO_ENABLED=0 GOAMD64=v1 GOARM64=v8.0 GOFLAGS='-trimpath -buildvcs=false'
unset GOOS GOARCH GOEXPERIMENT

if [ -n "${SIGNING_KEY:-}" ] && ! echo test | gpg --batch --local-user "$SIGNING_KEY" --sign >/dev/null; then
	echo "gpg cannot sign with SIGNING_KEY=$SIGNING_KEY; take a fingerprint from: gpg --list-secret-keys" >&2
	exit 1
fi

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir "$work/out"
build() { # SYSTEM ARCHITECTURE PROGRAM TO
	GOOS=$1 GOARCH=$2 "$go" build -ldflags "-s -w -X main.version=$version" -o "$4" "./cmd/$3"
}

# The packages have what these print as completions, so they must run here.
for program in slipway slipwayd; do
	build "" "" $program "$work/native/$program"
done
for arch in amd64 arm64; do
	echo "building for $arch" >&2
	for program in slipway slipwayd sliplog slipbox; do
		build linux $arch $program "$work/$arch/$program"
	done
	ARCH=$arch NATIVE=$work/native TAR=yes scripts/deb.sh "$version" "$work/$arch" "$work/out" >/dev/null
	cp "$work/$arch/slipway" "$work/out/slipway-linux-$arch"
	build darwin $arch slipway "$work/out/slipway-darwin-$arch"
	build windows $arch slipway "$work/out/slipway-windows-$arch.exe"
done
scripts/index.sh "$work/out"

# A build that fails leaves the last release as it is.
rm -rf "$out"
mkdir -p "$(dirname "$out")"
mv "$work/out" "$out"
cat "$out/SHA256SUMS"
