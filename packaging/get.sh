#!/bin/sh
# Installs a release of Slipway. On a server, as root, this creates a rack of one machine:
#   sh install.sh --domain apps.example.com [--email ADDRESS] [--address IP] [--network CIDR] [URL]
# On your own computer, this installs the CLI, with the packages for the machines of a rack beside it:
#   sh install.sh [--cli-only] [URL]
# Those files go to ~/.local/share/slipway, and a link to ~/.local/bin. PREFIX replaces ~/.local.
# URL is the directory of this release, or a mirror of it. Every file must have the checksum that this script lists.
set -eu

fail() {
	echo "slipway: $*" >&2
	exit 1
}

has() { command -v "$1" >/dev/null 2>&1; }

usage() {
	fail "$1; usage: sh install.sh [--cli-only] [URL], or on a server:" \
		"sh install.sh --domain DOMAIN [--email ADDRESS] [--address IP] [--network CIDR] [URL]"
}

# All is in functions, so a download of this script that breaks off runs nothing.
main() {
	from='@URL@' updates='@APT_URL@' key='@KEY@'
	checksums='
@CHECKSUMS@
'
	read_options "$@"
	[ -n "$from" ] || fail "name the directory of the release: sh install.sh URL"
	case $(uname -s) in
	Linux) system=linux ;;
	Darwin) system=darwin ;;
	*) fail "this script is for Linux and macOS; on Windows, download $from/slipway-windows-amd64.exe" ;;
	esac
	case $(uname -m) in
	x86_64) arch=amd64 ;;
	aarch64 | arm64) arch=arm64 ;;
	*) fail "there is no CLI for $(uname -m), only for x86-64 and arm64" ;;
	esac
	if [ -n "$domain" ]; then
		install_server
	else
		install_cli
	fi
}

read_options() {
	packages=yes domain='' email='' address='' network=''
	while [ $# -gt 0 ]; do
		case $1 in
		--cli-only) packages= ;;
		--*=*) set_option "${1%%=*}" "${1#*=}" ;;
		--domain | --email | --address | --network)
			set_option "$1" "${2:-}"
			shift
			;;
		-*) usage "there is no option $1" ;;
		*) from=${1%/} updates=$1 ;;
		esac
		shift
	done
	[ -n "$domain" ] || [ -z "$email$address$network" ] || usage "--email, --address and --network need --domain"
	[ -z "$domain" ] || [ -n "$packages" ] || usage "--cli-only does not go with --domain"
}

set_option() {
	case $1=$2 in
	--domain= | --domain=-* | --domain=*[/:*\ ]*) fail "--domain \"$2\" is not a domain, such as apps.example.com" ;;
	--domain=*) domain=$2 ;;
	--email=?*@?*) email=$2 ;;
	--email=*) fail "--email \"$2\" is not an address, such as ops@example.com" ;;
	--address=[0-9]*) address=$2 ;;
	--address=*) fail "--address \"$2\" is not an IP address" ;;
	--network=[0-9]*/*) network=$2 ;;
	--network=*) fail "--network \"$2\" is not a network, such as 172.20.0.0/14" ;;
	*) usage "there is no option $1" ;;
	esac
}

install_cli() {
	cli=slipway-$system-$arch prefix=${PREFIX:-$HOME/.local}
	mkdir -p "$prefix/share" "$prefix/bin"
	prefix=$(cd "$prefix" && pwd)
	home=$prefix/share/slipway
	begin "$home.XXXXXX"
	for name in $cli $([ -z "$packages" ] || listed 'slipway_.*'); do
		fetch "$name"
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

# Each step can be repeated, so the same command continues after a failure.
install_server() {
	[ $system = linux ] && [ -d /run/systemd/system ] ||
		fail "a rack needs Linux with systemd; to install only the CLI here, leave out --domain"
	[ "$(id -u)" = 0 ] || fail "only root can install a rack; pipe this script to: sudo sh -s -- --domain $domain"
	umask 022
	PATH=$PATH:/usr/sbin:/sbin
	begin /var/tmp/slipway.XXXXXX
	install_package
	for role in server agent; do
		report=$(slipwayd check --role $role ${network:+--network "$network"} </dev/null) && ready=yes || ready=
		echo "$report" | grep -v '^ok ' || true
		[ -n "$ready" ] || fail "this machine is not ready; apply the fixes above, and run this command again." \
			"If you are sure that it works anyway, run: slipwayd setup --domain $domain"
	done
	slipwayd setup --domain "$domain" ${address:+--address "$address"} ${network:+--network "$network"} </dev/null
	echo
	[ -z "$email" ] || slipway rack certs authority set --email "$email" </dev/null ||
		fail "the rack runs, but without certificates; try again with: slipway rack certs authority set --email $email"
	echo "This is your link to the web console. For a new one, run: slipway console"
	slipway console </dev/null || fail "the rack runs, but there is no link; log in as shown above, and run: slipway console"
}

install_package() {
	ending=_linux_$arch.tar.gz
	! has apt-get || ending=_$arch.deb
	package=$(listed "slipway_.*$ending")
	[ -n "$package" ] || fail "$from has no package for this machine (slipway_VERSION$ending); nothing was installed"
	# An upgrade has its own rules, especially in a rack of several machines.
	if has slipwayd && [ "slipway_$(slipwayd version | sed 's/^v//; s/-/~/; s/-/./g')$ending" != "$package" ]; then
		fail "this machine already has Slipway $(slipwayd version), and nothing was changed;" \
			"to upgrade it, see /usr/share/doc/slipway/rack/upgrade.md"
	fi
	fetch "$package"
	if ! has apt-get; then
		tar -xzf "$work/release/$package" -C "$work"
		sh "$work/install.sh" </dev/null
		return
	fi
	chmod 0755 "$work" # apt reads the package as the user _apt
	export DEBIAN_FRONTEND=noninteractive
	apt_install 3 "$work/release/$package" ||
		fail "apt could not install $package; fix what it reports above, and run this command again"
	[ -n "$key" ] || return 0
	echo "$key" | base64 --decode >"$work/key.gpg"
	install -D -m 0644 "$work/key.gpg" /etc/apt/keyrings/slipway.gpg
	printf 'Types: deb\nURIs: %s/\nSuites: ./\nSigned-By: /etc/apt/keyrings/slipway.gpg\n' "${updates%/}" \
		>/etc/apt/sources.list.d/slipway.sources
}

# @APT_FUNCTIONS@

# begin creates the working directory from a template, with the checksums, which the CLI needs too.
begin() {
	work=$(mktemp -d "$1")
	trap 'rm -rf "$work"' EXIT
	trap 'exit 1' HUP INT TERM
	mkdir "$work/release"
	echo "$checksums" | grep . >"$work/release/SHA256SUMS"
}

# listed prints the files of the release whose names match a regular expression.
listed() {
	sed -n 's/^[0-9a-f]\{64\}  \([A-Za-z0-9._+~-]*\)$/\1/p' "$work/release/SHA256SUMS" | grep -x "$1" || true
}

fetch() {
	echo "slipway: downloading $1"
	curl -fsSL --retry 3 -o "$work/release/$1" "$from/$1" || fail "$from/$1 was not downloaded; nothing was installed"
	sum=$( (sha256sum 2>/dev/null || shasum -a 256) <"$work/release/$1" | cut -c 1-64)
	grep -Fqx "$sum  $1" "$work/release/SHA256SUMS" ||
		fail "$1 has another checksum than this script expects; nothing was installed:" \
			"download install.sh from $from and try again, and tell the publisher if it stays so"
}

main "$@"
