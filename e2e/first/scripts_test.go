package first

import (
	"os"
	"strings"
	"testing"

	"slipway/e2e/need"
)

// futureGo is a Go that is newer than any on this machine. It leaves building to the program "compile".
const futureGo = `case "$1 $2" in
"env GOVERSION") echo go1.999.10 ;;
"env GOCACHE") echo "$HOME/cache" ;;
build*) exec compile "$@" ;;
run*) echo "tests run with $(command -v go)" ;;
esac`

// imaginary returns a clone on an imaginary machine where make up succeeds. Its PATH has only stand-ins and basic tools.
func imaginary(t *testing.T) *clone {
	t.Helper()
	c := newClone(t)
	for _, tool := range strings.Fields(`awk cat cut date dirname env find flock grep head install jq make mkdir rm sed
		seq setsid sleep sort tail timeout touch wc`) {
		c.check(os.Symlink(need.Path(t, tool), c.dir+"/path/"+tool))
	}
	for _, quiet := range strings.Fields("busybox chown containerd curl ip ldd nft runc runuser tini-static unshare") {
		c.standIn(quiet, "")
	}
	c.write("go.mod", "module slipway\n\ngo 1.999.9\n")
	c.env = append(c.env, "GOTOOLCHAIN=local")
	c.standIn("go", futureGo)
	c.standIn("compile", `shift 6; echo "build $*" >>steps`)
	c.standIn("id", "echo 0")
	c.standIn("stat", "echo ext2/ext3")
	c.standIn("df", "echo; echo disk 99000000 0 99000000")
	c.standIn("uname", `[ "$1" = -s ] && echo Linux || echo x86_64`)
	c.standIn("getent", `echo "ann:x:1000:1000::$PWD/ann:/bin/sh"`)
	c.standIn("slipwayd", `case $1 in dev | check) exec "slipwayd-$1" ;; esac`)
	c.standIn("slipwayd-check", `echo '{"findings": []}'`)
	c.standIn("slipwayd-dev", `exec 3>.slipway/lock; flock 3
		echo '{"addr": "rack", "ca": "go.mod", "token": "go.mod"}' >.slipway/ready
		for i in $(seq 600); do [ -e .slipway/ready ] || break; sleep 0.1; done; echo "panic: the end"`)
	c.standIn("slipway", `case $3 in
		deploy) exec slipway-deploy ;;
		status) cat troubles ;;
		ps) grep -q deploy steps && echo '[{"url": "https://hello.example"}]' ;;
		esac`)
	c.standIn("slipway-deploy", "echo deploy >>steps")
	c.write("bin/slipway", "#!/bin/sh\nexec path/slipway \"$@\"\n")
	return c
}

func TestHelloAnswersBeforeSlipboxIsCompiled(t *testing.T) {
	c := imaginary(t)
	c.standIn("curl", "echo request >>steps")
	c.succeeds("make up", "[1/5]", "[5/5]", "hello answers at https://hello.example")
	c.succeeds("cat steps", "build ./cmd/slipwayd ./cmd/slipway ./cmd/sliplog\ndeploy\nrequest\nbuild ./cmd/slipbox\n")
}

func TestTheMachineIsCheckedBeforeCompiling(t *testing.T) {
	for _, x := range []struct{ name, program, script, cause, next string }{
		{"macOS", "uname", "echo Darwin", "this is macOS", "laptop.md#from-a-clone"},
		{"Windows", "uname", "echo MINGW64_NT-10.0", "this is Windows", "wsl --install"},
		{"not root", "id", "echo 1000", "needs root", "sudo make up"},
		{"container", "unshare", "echo Operation not permitted; exit 1", "not permitted", "on its host"},
		{"full disk", "df", "echo; echo disk 9000000 0 102400", "100 MiB free", "make up DIR="},
		{"overlay", "stat", "echo overlayfs", "overlayfs", "make up DIR="},
		{"dynamic busybox", "ldd", "echo 'libc.so.6 => /lib/libc.so.6'", "dynamically linked", "install busybox-static"},
		{"old Go", "go", "echo go.mod requires a newer go; exit 1", "needs Go 1.999.9", "go1.999.9.linux-amd64.tar.gz"},
	} {
		t.Run(x.name, func(t *testing.T) {
			c := imaginary(t)
			c.standIn(x.program, x.script)
			c.refuses("make up", x.cause, x.next)
		})
	}
	t.Run("no Go and not root", func(t *testing.T) {
		c := imaginary(t)
		c.standIn("id", "echo 1000")
		c.refuses("make up GO=no-go", "Go was not found", "needs root")
		c.refuses("make test GO=no-go", "Go was not found")
		c.refuses("make up DOMAIN=apps.example.com", "sudo make up DOMAIN=apps.example.com", "no apt-get")
	})
}

func TestSudoFindsTheUsersGo(t *testing.T) {
	for _, x := range []struct{ name, goroot, loginShell, rootsGo string }{
		{"by the login shell", "elsewhere", `echo Welcome; echo "$PWD/elsewhere"`, "exit 127"},
		{"in the home directory", "ann/sdk/go1.999.10", "", "exit 127"},
		{"although root has an older one", "ann/.local/go", "", "echo go1.19.8"},
	} {
		t.Run(x.name, func(t *testing.T) {
			c := imaginary(t)
			c.write(x.goroot+"/bin/go", "#!/bin/sh\n"+futureGo)
			c.standIn("go", x.rootsGo)
			c.standIn("runuser", x.loginShell)
			c.succeeds("SUDO_USER=ann make test", x.goroot+"/bin/go")
		})
	}
}

func TestMissingPackages(t *testing.T) {
	const programs = " NODE='/absent/ip /absent/busybox /absent/tini-static /absent/nft'"
	c := imaginary(t)
	c.refuses("make up"+programs, "neither apt-get nor dnf", "tini-static")
	c.standIn("dnf", `echo "dnf $*" >installed`)
	c.succeeds("make node"+programs+" && cat installed", "dnf install -y -q iproute busybox tini-static nftables\n")
	c.standIn("apt-get", `echo "apt-get $*" >installed`)
	c.succeeds("make node"+programs+" && cat installed", "--no-remove", " iproute2 busybox-static tini nftables\n")
	c.standIn("apt-get", offlineApt)
	c.standIn("compile", "exec sleep 600")
	c.fails("timeout 60 make up"+programs, "Temporary failure resolving", "sudo apt-get install iproute2")
	c.standIn("id", "echo 1000")
	c.fails("make node"+programs, "needs root", "sudo apt-get install iproute2")
}

func TestAFailureEndsTheWaitWithItsCause(t *testing.T) {
	for _, x := range []struct{ name, program, script, cause string }{
		{"modules", "compile", `seq -f 'go: downloading m%g' 300; seq -f 'x.go:%g: no such host' 300; exit 1`, "no such host"},
		{"kernel", "slipwayd-check", `echo '{"findings": [{"check": "kernel", "object": "veth", "status": "failed",
			"message": "does not work", "fix": "modprobe veth"}]}'; exit 1`, "modprobe veth"},
		{"daemon at its start", "slipwayd-dev", "echo slipwayd: the disk is read-only; exit 1", "the disk is read-only"},
		{"daemon later", "slipway-deploy", "rm .slipway/ready; exec sleep 600", "panic: the end"},
		{"router later", "slipway-deploy", `echo '{"reason": "node_unrouted"}' >troubles; exec sleep 600`, "cannot serve apps"},
		{"deployment", "slipway-deploy", "exit 1", "slipway why"},
	} {
		t.Run(x.name, func(t *testing.T) {
			c := imaginary(t)
			c.standIn(x.program, x.script)
			c.fails("timeout 50 make up", x.cause)
		})
	}
}
