# These functions install Slipway's package with apt. Every installer includes this file.

# The package only recommends its runtime, so that removing containerd does not remove Slipway. apt may skip a
# recommendation, so the installers require it. Docker's containerd.io contains both programs.
apt_runtime='containerd (>= 1.6) | containerd.io (>= 1.6), runc (>= 1.1) | containerd.io (>= 1.6)'

apt_get() { apt-get "$@" -y -q --no-remove -o DPkg::Lock::Timeout=60 </dev/null; }

# apt_install_once [OPTION...] FILE installs nothing unless the runtime is available.
apt_install_once() {
	apt_get satisfy -d "$apt_runtime" && apt_get install "$@" &&
		apt_get satisfy -o APT::Get::Build-Dep-Automatic=true "$apt_runtime"
}

apt_is_locked() { lslocks -nuo PATH | grep -qE '^/var/(lib|cache)/(apt|dpkg)/'; }

# apt_install TRIES [OPTION...] FILE updates apt's lists and installs. A new machine often updates itself, and apt-get
# cannot wait for the locks on its lists and downloads. So for ten minutes, a failure does not count as a try while
# another program has a lock. An update that fails for another reason is accepted, because one broken source need not
# stop the installation.
apt_install() {
	tries=$1 deadline=$(($(date +%s) + 600))
	shift
	until { apt-get update -q </dev/null || ! apt_is_locked; } && apt_install_once "$@"; do
		{ apt_is_locked && [ "$(date +%s)" -lt $deadline ]; } || tries=$((tries - 1))
		[ "$tries" -gt 0 ] || return 1
		sleep 5
	done
}
