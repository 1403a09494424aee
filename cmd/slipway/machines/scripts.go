package machines

import "strings"

// script is a program for sh, which runs as root on a machine. Its text is an argument of ssh, so it has no secrets.
type script struct {
	name   string
	values []string // NAME=VALUE, quoted
	body   string
}

// with returns the script with a variable.
func (s script) with(name, value string) script {
	s.values = append(s.values[:len(s.values):len(s.values)], name+"="+quote(value))
	return s
}

// String returns the whole text.
func (s script) String() string {
	return ": step " + s.name + prelude + strings.Join(s.values, "\n") + s.body
}

// prelude begins every script. alone runs a function under the lock of the machine. Its output goes to a file, so it
// runs to its end if the connection breaks, and the next run waits for it.
const prelude = `
set -eu
export PATH="$PATH:/usr/sbin:/sbin" DEBIAN_FRONTEND=noninteractive
cache=/var/cache/slipway data=/var/lib/slipway log=/var/log/slipway-ssh.log lock=/run/slipway-ssh.lock added=/etc/slipway/added
alone() {
	exec 9>$lock
	flock 9
	(umask 077; : >$log)
	set +e
	(set -e; umask 022; "$@") >>$log 2>&1 9>&-
	code=$?
	set -e
	[ $code = 0 ] || { tail -n 15 $log; echo "(exit code $code; all output is in $log)"; exit 1; } >&2
}
`

// probeScript reports the facts, when the step of an interrupted run has ended. It changes nothing. Of an identity it
// prints the certificates, and not the key.
var probeScript = script{name: "probe", body: `
[ ! -e $lock ] || flock $lock true
echo "@time $(date +%s)"
echo "@system $(uname -s)"
echo "@arch $(uname -m)"
echo "@connection $1"
echo "@boot $(cat /proc/sys/kernel/random/boot_id)"
echo "@route $(ip -4 route get "$toward" 2>/dev/null | head -n 1)"
ip -4 -o addr show 2>/dev/null | sed -n 's/.* inet \([0-9.]*\).*/@address \1/p'
[ ! -d /run/systemd/system ] || echo "@systemd yes"
! command -v apt-get >/dev/null || echo "@apt yes"
echo "@version $(slipwayd version 2>/dev/null)"
echo "@dir $(readlink $data)"
ls $cache 2>/dev/null | sed 's/^/@cached /'
for role in server agent; do
	dir=$data/machine
	[ $role = agent ] || dir=$data/server/machine
	[ -f $dir/machine.pem ] || continue
	sed -n "/BEGIN CERTIFICATE/,/END CERTIFICATE/s/^/@$role /p" $dir/machine.pem
	sed 's/^/@trust /' $dir/trust.pem
	sed -n "s/^SLIPWAY_/@$role-settings /p" /etc/slipway/$role.env 2>/dev/null || true
	! systemctl is-active --quiet slipway-$role || echo "@active $role"
done
`}

// planScript prints what apt would do for a package, whose file control is on standard input. It asks with an empty
// package in a temporary directory. A machine whose lists are missing or old gets new ones there.
var planScript = script{name: "plan", body: `
tree=$(mktemp -d)
trap 'rm -rf "$tree"' EXIT
chmod 0755 "$tree"
install -d -m 0755 "$tree/empty/DEBIAN" "$tree/lists/partial"
cat >"$tree/empty/DEBIAN/control"
dpkg-deb -b "$tree/empty" "$tree/empty.deb" >/dev/null
ask() { LC_ALL=C apt-get "$@" -o Dir::Cache::pkgcache= -o Dir::Cache::srcpkgcache= >"$tree/said" 2>&1 </dev/null; }
simulate() { ask --simulate --allow-downgrades install "$tree/empty.deb" "$@"; }
lists="Dir::State::Lists=$tree/lists"
simulate || { ask update -o "$lists" || true; simulate -o "$lists"; } || { tail -n 15 "$tree/said" >&2; exit 1; }
sed -n 's/^Inst \([^ ]*\) \[.*/@upgrade \1/p; s/^Inst \([^ ]*\) .*/@add \1/p; s/^Remv \([^ ]*\).*/@remove \1/p' "$tree/said"
`}

// sendScript stores standard input as $name. The file gets this name only if it is whole.
var sendScript = script{name: "send", body: `
install -d -m 0700 $cache
part=$(mktemp $cache/.part.XXXXXX)
trap 'rm -f "$part"' EXIT
cat >"$part"
[ "$(sha256sum <"$part")" = "$sum  -" ] || { echo "what has arrived has another checksum" >&2; exit 1; }
mv "$part" "$cache/$name"
`}

// versionScript runs the daemon of a package that is not installed yet.
var versionScript = script{name: "unpack", body: `
tree=$(mktemp -d $cache/.tree.XXXXXX)
trap 'rm -rf "$tree"' EXIT
case $name in
*.deb) dpkg-deb -x "$cache/$name" "$tree" ;;
*) tar -xzf "$cache/$name" -C "$tree" ;;
esac
program=$(find "$tree" -type f -name slipwayd -perm -100)
[ -n "$program" ] || { echo "the package has no program slipwayd" >&2; exit 1; }
version=$("$program" version) || { echo "the package does not run on $(uname -m); name another with --package" >&2; exit 1; }
echo "@version $version"
`}

// installFunction installs the package $name, which has $version. It keeps the settings of the machine, and its
// other packages.
const installFunction = `
get() {
	apt-get install -y -q --no-remove -o DPkg::Lock::Timeout=600 -o Dpkg::Options::=--force-confold "$@" "$cache/$name" && return
	others=$(apt-get --simulate install "$@" "$cache/$name" 2>/dev/null | sed -n 's/^Remv \([^ ]*\).*/\1/p' | xargs)
	[ -z "$others" ] || echo "the package is not installed, because apt would remove $others; upgrade or remove that yourself, and try again"
	return 1
}
put() {
	case $name in
	*.deb) get "$@" || { dpkg --force-confold --configure -a || true; apt-get update -q || true; get "$@"; } ;;
	*)
		tree=$(mktemp -d $cache/.tree.XXXXXX)
		tar -xzf "$cache/$name" -C "$tree"
		sh "$(find "$tree" -maxdepth 2 -name install.sh)"
		rm -r "$tree"
		;;
	esac
	[ "$(slipwayd version)" = "$version" ] || { echo "$(command -v slipwayd) is still not version $version"; exit 1; }
}
`

// installScript installs the package for the first time, with the data in $dir if that is set. It notes the packages
// and directories that are new, for uninstallScript.
var installScript = script{name: "install", body: installFunction + `
packages() { dpkg-query -W -f '${db:Status-Abbrev}${Package}\n' 2>/dev/null | sed -n 's/^.i.//p' | sort; }
first() {
	if [ -n "$dir" ] && [ "$(readlink $data)" != "$dir" ]; then
		[ ! -e $data ] || rmdir $data || { echo "$data is in use; empty it, or leave out --dir"; exit 1; }
		[ -z "$(ls -A "$dir" 2>/dev/null)" ] || { echo "$dir is not empty; name a new directory with --dir"; exit 1; }
		install -d -m 0711 "$dir"
		ln -s "$dir" $data
	fi
	install -d -m 0700 /etc/slipway
	for new in /var/lib/containerd /opt/containerd /etc/cni /etc/cni/net.d "$HOME/.config" "$HOME/.config/slipway"; do
		[ -e "$new" ] || echo "$new" >>$added
	done
	[ -e $added.before ] || packages >$added.before
	put --allow-downgrades
	packages | comm -13 $added.before - >>$added
	rm $added.before
}
alone first </dev/null
`}

// reviveScript starts the services of a machine that has kept its data and its settings.
var reviveScript = script{name: "revive", body: `
[ ! -f $data/server/machine/machine.pem ] || systemctl enable --now --no-block slipway-server >&2
[ ! -f $data/machine/machine.pem ] || systemctl enable --now --no-block slipway-agent >&2
`}

// upgradeScript installs a package, which restarts the services. If an earlier run has installed it, nothing else
// would.
var upgradeScript = script{name: "upgrade", body: installFunction + `
upgrade() {
	had=$(slipwayd version || true)
	if [ "$had" != "$version" ] || [ -e "$cache/$name" ]; then put; fi
	[ "$had" != "$version" ] || systemctl --no-block try-restart slipway-server.service slipway-agent.service
	rm -rf $cache
}
alone upgrade </dev/null
`}

// cleanScript deletes the packages that were sent.
var cleanScript = script{name: "clean", body: `
alone rm -rf $cache
`}

// checkScript prints the report of slipwayd check, also if the machine is not ready.
var checkScript = script{name: "check", body: `
slipwayd check --json $flags </dev/null | sed 's/^/@report /'
`}

var setupScript = script{name: "setup", body: `
setup() { slipwayd setup --domain "$domain" $addresses --network "$network"; rm -rf $cache; }
alone setup </dev/null
`}

// accessScript prints what logs in to a new rack.
var accessScript = script{name: "access", body: `
sed 's/^/@trust /' $data/server/machine/trust.pem
echo "@token $(cat $data/server/admin.token)"
`}

// joinScript has the join token on standard input.
var joinScript = script{name: "join", body: `
join() { slipwayd join $flags; rm -rf $cache; }
alone join
`}

// runScript runs the user's command, which is in the file $name. Nobody could answer a question of dpkg about
// edited settings, so those stay. The other two words are the defaults of dpkg.
var runScript = script{name: "run", body: `
export DPKG_FORCE=confold,downgrade,security-mac
run() { command=$(cat "$cache/$name"); rm "$cache/$name"; sh -c "$command"; }
alone run </dev/null
`}

// rebootScript reboots a machine unless that has happened, so it can be repeated.
var rebootScript = script{name: "reboot", body: `
[ "$(cat /proc/sys/kernel/random/boot_id)" != "$boot" ] || flock $lock systemctl reboot
`}

// journalScript prints why the services do not run.
var journalScript = script{name: "journal", body: `
journalctl -q -o cat -n 8 -u slipway-server -u slipway-agent | sed 's/^/@line /'
`}
