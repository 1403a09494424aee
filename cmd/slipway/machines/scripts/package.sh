# This installs the package $name, which has $version. It keeps the settings of the machine, and its other packages.
get() {
	set -- -o Dpkg::Options::=--force-confold "$@" "$cache/$name"
	# The lists that the machine has are usually enough, and its mirror may be out of reach.
	apt_install_once "$@" && return
	dpkg --force-confold --configure -a || true
	apt_install 2 "$@" && return
	others=$({ apt-get --simulate satisfy "$apt_runtime" || true; apt-get --simulate install "$@"; } 2>/dev/null |
		sed -n 's/^Remv \([^ ]*\).*/\1/p' | sort -u | xargs)
	[ -z "$others" ] || echo "the package is not installed, because apt would remove $others; upgrade or remove that yourself, and try again"
	return 1
}
put() {
	case $name in
	*.deb) get "$@" ;;
	*)
		tree=$(mktemp -d $cache/.tree.XXXXXX)
		tar -xzf "$cache/$name" -C "$tree"
		sh "$(find "$tree" -maxdepth 2 -name install.sh)"
		rm -r "$tree"
		;;
	esac
	[ "$(slipwayd version)" = "$version" ] || { echo "$(command -v slipwayd) is still not version $version"; exit 1; }
}
