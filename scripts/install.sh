#!/bin/sh
# install.sh [--check] PROGRAM...: installs the programs that are missing, given by name or path, with apt-get or dnf.
# With --check, it only fails if it would be unable to.
set -eu

debian_package() {
	case $1 in
	/usr/lib/postgresql/15/*) echo postgresql-15 ;;
	/*) debian_package "${1##*/}" ;;
	bash_completion) echo bash-completion ;;
	dpkg-deb) echo dpkg ;;
	apt-ftparchive) echo apt-utils ;;
	nft) echo nftables ;;
	node) echo nodejs ;;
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

fedora_package() {
	case $1 in
	/*) fedora_package "${1##*/}" ;;
	ip | ss) echo iproute ;;
	gcc) echo gcc glibc-devel ;;
	ssh) echo openssh-clients ;;
	named) echo bind ;;
	shellcheck) echo ShellCheck ;;
	busybox | tini-static | qemu-img | etcd) echo "$1" ;;
	*) debian_package "$1" ;;
	esac
}

has() { command -v "$1" >/dev/null 2>&1; }

fail() {
	printf '%s\n' "$@" >&2
	exit 1
}

# explain fails with the first errors of the package manager, which repeats them for every file.
explain() {
	cause=$(echo "$said" | grep -E '^(E: |W: Failed|Error|No match|Failed|dpkg: error)|Curl error' | head -n 2)
	fail "Could not install$missing:" "${cause:-$(echo "$said" | tail -n 2)}" "To see the full output, run: sudo $manager install$missing"
}

install_with_apt() {
	export DEBIAN_FRONTEND=noninteractive
	# The package of Postgres would make a cluster, and start it.
	conf=/etc/postgresql-common/createcluster.d/slipway.conf
	case $missing in *postgresql-15*)
		mkdir -p "${conf%/*}"
		trap 'rm -f "$conf"' EXIT
		trap 'exit 1' INT TERM
		echo 'create_main_cluster = false' >"$conf"
		;;
	esac
	# New lists would make tests build their images again. One broken source need not stop the installation.
	[ -n "$(find /var/lib/apt/lists -maxdepth 1 -name '*Packages*' -cmin -60)" ] || apt-get update -qq || true
	# Without --no-remove, apt would remove Docker Engine to make room for Debian's containerd or runc.
	apt-get install -y -qq --no-install-recommends --no-remove -o DPkg::Lock::Timeout=120 "$@"
}

install_with_dnf() { dnf install -y -q "$@"; }

only_check=
if [ "${1:-}" = --check ]; then
	only_check=yes
	shift
fi
manager=
package='echo'
if has apt-get; then
	manager=apt-get
	package=debian_package
elif has dnf; then
	manager=dnf
	package=fedora_package
fi
missing=
for program; do
	case $program in /*) [ ! -e "$program" ] || continue ;; esac
	(PATH=$PATH:/usr/sbin:/sbin && has "$program") || missing="$missing $($package "$program")"
done
[ -n "$missing" ] || exit 0
[ -n "$manager" ] || fail "This machine has neither apt-get nor dnf. Install these programs with its package manager:$missing"
[ "$(id -u)" = 0 ] || fail "Installing packages needs root. Run: sudo $manager install$missing"
[ -z "$only_check" ] || exit 0
echo "      installing$missing"
exec 9<"$(command -v $manager)"
flock 9 # tests ask at the same time, also from other clones
export LC_ALL=C
# shellcheck disable=SC2086 # a list
said=$("install_with_${manager%-get}" $missing 2>&1 9<&-) || explain
