#!/bin/sh
# Installs the CLI of a release on your own computer, with the packages for the machines of a rack beside it:
#   sh install.sh [--cli-only] [URL]
# URL is the directory of the release. Every file must have its checksum in SHA256SUMS there.
# The files go to ~/.local/share/slipway, and a link to ~/.local/bin. PREFIX replaces ~/.local.
set -eu

fail() {
	echo "slipway: $*" >&2
	exit 1
}

# All is in a function, so a download of this script that breaks off runs nothing.
main() {
	from='@URL@' packages=yes
	for arg; do
		case $arg in
		--cli-only) packages= ;;
		-*) fail "usage: sh install.sh [--cli-only] [URL]" ;;
		*) from=${arg%/} ;;
		esac
	done
	[ -n "$from" ] || fail "name the directory of the release: sh install.sh URL"
	case $(uname -s) in
	Linux) system=linux ;;
	Darwin) system=darwin ;;
	*) fail "this script is for Linux and macOS; on Windows, download $from/slipway-windows-amd64.exe" ;;
	esac
	case $(uname -m) in
	x86_64) cli=slipway-$system-amd64 ;;
	aarch64 | arm64) cli=slipway-$system-arm64 ;;
	*) fail "there is no CLI for $(uname -m), only for x86-64 and arm64" ;;
	esac
	prefix=${PREFIX:-$HOME/.local}
	home=$prefix/share/slipway
	mkdir -p "$prefix/share" "$prefix/bin"
	work=$(mktemp -d "$home.XXXXXX")
	trap 'rm -rf "$work"' EXIT
	mkdir "$work/release"
	download SHA256SUMS
	names=$cli
	[ -z "$packages" ] || names=$(sed -n 's/^[0-9a-f]\{64\}  \(slipway[-_][A-Za-z0-9._+~-]*\)$/\1/p' "$work/release/SHA256SUMS")
	for name in $cli $(echo "$names" | grep -vx "$cli"); do
		download "$name"
		verify "$name"
	done
	install -m 0755 "$work/release/$cli" "$work/slipway"
	mkdir -p "$home"
	rm -rf "$home/release"
	mv -f "$work/release" "$work/slipway" "$home/"
	ln -sf "$home/slipway" "$prefix/bin/slipway"
	echo "slipway: installed $prefix/bin/slipway"
	case :$PATH: in
	*:"$prefix/bin":*) ;;
	*) echo "slipway: add it to your path: export PATH=\"$prefix/bin:\$PATH\"" ;;
	esac
}

download() {
	curl -fsSL --retry 3 -o "$work/release/$1" "$from/$1" || fail "$from/$1 was not downloaded; nothing was installed"
}

verify() {
	sum=$( (sha256sum 2>/dev/null || shasum -a 256) <"$work/release/$1" | cut -c 1-64)
	grep -Fqx "$sum  $1" "$work/release/SHA256SUMS" ||
		fail "$1 has another checksum than SHA256SUMS says; nothing was installed: try again, and tell the publisher if it stays so"
}

main "$@"
