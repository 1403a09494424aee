#!/bin/sh
# Installs the programs named on the command line, by name or path, where Debian's packages have them.
set -eu

package() {
	case $1 in
	/usr/lib/postgresql/15/*) echo postgresql-15 ;;
	/*) package "${1##*/}" ;;
	bash_completion) echo bash-completion ;;
	dpkg-deb) echo dpkg ;;
	nft) echo nftables ;;
	ip) echo iproute2 ;;
	wg) echo wireguard-tools ;;
	busybox) echo busybox-static ;;
	tini-static) echo tini ;;
	protoc) echo protobuf-compiler ;;
	gcc) echo gcc libc6-dev ;;
	qemu-system-x86_64) echo qemu-system-x86 ;;
	qemu-aarch64-static) echo qemu-user-static ;;
	qemu-img) echo qemu-utils ;;
	mkfs.xfs) echo xfsprogs ;;
	mkfs.ext4) echo e2fsprogs ;;
	ssh) echo openssh-client ;;
	named) echo bind9 ;;
	rsyslogd) echo rsyslog ;;
	lexgrog) echo man-db ;;
	ss) echo iproute2 ;;
	aiosmtpd) echo python3-aiosmtpd ;;
	patroni) echo patroni python3-etcd ;;
	etcd) echo etcd-server ;;
	pg_ctlcluster) echo postgresql ;;
	systemd-analyze) echo systemd ;;
	*) echo "$1" ;;
	esac
}

missing=
for program; do
	case $program in /*) [ ! -e "$program" ] || continue ;; esac
	PATH=$PATH:/usr/sbin:/sbin command -v "$program" >/dev/null 2>&1 || missing="$missing $(package "$program")"
done
[ -n "$missing" ] || exit 0
if ! command -v apt-get >/dev/null 2>&1; then
	echo "please install:$missing" >&2
	exit 1
fi
if [ "$(id -u)" != 0 ]; then
	echo "please run as root, or install: apt-get install$missing" >&2
	exit 1
fi
echo "installing:$missing"
export DEBIAN_FRONTEND=noninteractive
exec 9>/run/lock/slipway-install
flock 9 # tests ask at the same time
# The package of Postgres would make a cluster, and start it.
conf=/etc/postgresql-common/createcluster.d/slipway.conf
case $missing in *postgresql-15*)
	mkdir -p "${conf%/*}"
	trap 'rm -f "$conf"' EXIT
	trap 'exit 1' INT TERM
	echo 'create_main_cluster = false' >"$conf"
	;;
esac
# New lists would make tests build their images again.
[ -n "$(find /var/lib/apt/lists -maxdepth 1 -name '*Packages*' -cmin -60)" ] || apt-get update -qq 9>&-
# A service that a package starts is none of ours: slipwayd starts its own.
# shellcheck disable=SC2086
apt-get install -y -qq --no-install-recommends $missing >/dev/null 9>&-
