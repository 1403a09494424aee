#!/bin/sh
# Makes the Debian package of a version from the binaries of a directory:
#   scripts/deb.sh VERSION BIN OUT
# writes OUT/slipway_<version>_<architecture>.deb and prints its path. For another architecture, set ARCH, and NATIVE to
# a directory with binaries that run here. With TAR=yes, it also writes the same files and an install.sh into
# OUT/slipway_<version>_linux_<architecture>.tar.gz.
set -eu
version=$1 bin=$2 out=$3
native=${NATIVE:-$bin}
umask 022
export LC_ALL=C
cd "$(dirname "$0")/.."
command -v dpkg-deb >/dev/null || {
	echo "dpkg-deb is not installed: packages are made on Debian or Ubuntu" >&2
	exit 1
}

# The same content makes the same package.
SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct 2>/dev/null || echo 0)}
export SOURCE_DATE_EPOCH

# Debian writes a pre-release with a tilde: v0.6.0-rc1 becomes 0.6.0~rc1, which sorts before 0.6.0. A version that
# names no release, such as d8354a0, comes before all others.
version=${version#v}
case $version in
[0-9]*.[0-9]*) version=$(echo "$version" | sed "s/-/~/; s/-/./g") ;;
*) version="0~git$(date -u -d "@$SOURCE_DATE_EPOCH" +%Y%m%d%H%M%S).$(echo "$version" | tr -c 'A-Za-z0-9.+~\n' .)" ;;
esac
arch=${ARCH:-$(dpkg --print-architecture)}

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
chmod g-s "$work" # all directories below would inherit it
root=$work/files # it stands for / in the package
mkdir "$root"
put() { # put MODE FROM… TO, a directory below the root
	mode=$1
	shift
	for to; do :; done
	install -d "$root/$to"
	while [ $# -gt 1 ]; do
		printf '%s\0' "$1"
		shift
	done | xargs -0 install -m "$mode" -t "$root/$to"
}
put 0755 "$bin/slipway" "$bin/slipwayd" "$bin/sliplog" "$bin/slipbox" usr/bin
put 0644 packaging/systemd/*.service lib/systemd/system
put 0644 packaging/etc/60-slipway.conf usr/lib/sysctl.d
# slipwayd rewrites the settings, so they are no conffiles: dpkg would ask about them. postinst copies them once.
put 0644 packaging/etc/server.env packaging/etc/agent.env usr/share/slipway
put 0755 packaging/pools/* usr/share/slipway/pools
put 0644 packaging/apt/install.sh usr/share/slipway/apt
put 0644 packaging/prometheus/alerts.yml usr/share/slipway/prometheus
put 0644 packaging/grafana/slipway.json usr/share/slipway/grafana
put 0644 docs/*.md docs/*.png usr/share/doc/slipway
put 0644 docs/pictures/*.png usr/share/doc/slipway/pictures
for folder in start guides rack trust reference; do
	put 0644 docs/$folder/*.md usr/share/doc/slipway/$folder
done
gzip -9n <CHANGELOG.md >"$root/usr/share/doc/slipway/changelog.gz"
chmod 0644 "$root/usr/share/doc/slipway/changelog.gz"
output() { # output TO COMMAND…, a file below the root with what the command prints
	to=$root/$1
	shift
	install -D -m 0644 /dev/null "$to"
	"$@" >"$to"
}
output usr/share/doc/slipway/copyright scripts/notices.sh "$bin/slipway" "$bin/slipwayd" "$bin/sliplog" "$bin/slipbox"
for program in slipway slipwayd; do
	output "usr/share/bash-completion/completions/$program" "$native/$program" completion bash
	output "usr/share/zsh/vendor-completions/_$program" "$native/$program" completion zsh
	output "usr/share/fish/vendor_completions.d/$program.fish" "$native/$program" completion fish
done
output usr/share/man/man1/slipway.1 scripts/man.sh docs/reference/cli.md 1 "$version"
output usr/share/man/man8/slipwayd.8 scripts/man.sh docs/reference/slipwayd.md 8 "$version"
gzip -9n "$root"/usr/share/man/man?/*

# This is no conffile either, so that it goes away with the program that it runs.
output etc/apt/apt.conf.d/60slipway cat packaging/deb/apt.conf

install -d "$root/DEBIAN"
for script in postinst prerm postrm; do
	install -m 0755 "packaging/deb/$script" "$root/DEBIAN/$script"
done
(cd "$root" && find etc usr lib -type f -print0 | LC_ALL=C sort -z | xargs -0 md5sum) >"$root/DEBIAN/md5sums"
# The runtime is only recommended, because Docker's installation guide begins by removing containerd and runc. apt would
# remove a package that depends on them, and that would stop every app.
. packaging/apt/install.sh
cat >"$root/DEBIAN/control" <<TXT
Package: slipway
Version: $version
Architecture: $arch
Maintainer: Slipway maintainers <maintainers@slipway.invalid>
Installed-Size: $(find "$root" -type f -printf '%s\n' | awk '{ k += int(($1 + 1023) / 1024) } END { print k }')
Depends: nftables, iproute2
Recommends: $apt_runtime, apparmor, crun (>= 1.21), git, tini, chrony | time-daemon
Section: admin
Priority: optional
Description: self-hosted platform for twelve-factor apps
 Slipway turns Linux machines into a rack that builds and runs apps: servers
 decide, agents run containers, and one command deploys. This package holds the
 daemon, its units and the command line; nothing is started until you say so.
TXT
mkdir -p "$out"
install -m 0755 packaging/tar/install.sh packaging/deb/postinst "$work/"
find "$work" -exec touch -d "@$SOURCE_DATE_EPOCH" {} +
if [ -n "${TAR:-}" ]; then
	tar -C "$work" --format=gnu --sort=name --owner=root:0 --group=root:0 --exclude=files/DEBIAN \
		-cf "$work/all.tar" install.sh postinst files
	gzip -6n <"$work/all.tar" >"$out/slipway_${version}_linux_$arch.tar.gz"
fi
dpkg-deb --root-owner-group -Zgzip -z6 --build "$root" "$out/slipway_${version}_$arch.deb" >/dev/null
echo "$out/slipway_${version}_$arch.deb"
