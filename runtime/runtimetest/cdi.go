package runtimetest

import (
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"slipway/runtime"
)

// madeUp is a specification of CDI in the form that vendors of GPUs write: a device for each card and one for all,
// and for each of them a control node, a library, a variable and a hook. DIR is a directory of the host.
const madeUp = `cdiVersion: "0.6.0"
kind: acme.example/gpu
devices:
  - name: all
    containerEdits: {env: [CARDS=all], deviceNodes: [{path: DIR/acme0}, {path: DIR/acme1}]}
  - name: first
    containerEdits: {env: [CARDS=first], deviceNodes: [{path: DIR/acme0}]}
containerEdits:
  deviceNodes: [{path: DIR/acmectl}]
  mounts: [{hostPath: DIR/libacme.so, containerPath: /usr/lib/acme/libacme.so, options: [ro, rbind]}]
  hooks: [{hookName: createContainer, path: /bin/sh, args: [sh, -c, "echo hooked >> DIR/libacme.so"]}]
`

// cdi checks that a process gets what the specifications of the host say about its devices, and nothing about others.
func cdi(l *testCase) {
	dir := filepath.Join(l.Dir, string(l.id()))
	write := func(name, text string) {
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			l.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(strings.ReplaceAll(text, "DIR", dir)), 0o644); err != nil {
			l.Fatal(err)
		}
	}
	write(dir+"/libacme.so", "")
	for i, name := range []string{"acme0", "acme1", "acmectl"} {
		if err := unix.Mknod(dir+"/"+name, unix.S_IFCHR|0o600, int(unix.Mkdev(240, uint32(i)))); err != nil {
			l.Fatal(err)
		}
	}
	with := func(devices, withheld []string) runtime.Spec {
		write(dir+"/libacme.so", "driver\n")
		s := l.sh("echo $CARDS $(ls " + dir + " 2>/dev/null) $(cat /usr/lib/acme/libacme.so 2>/dev/null)")
		s.Devices, s.Withheld, s.User, s.ReadOnlyRootFS = devices, withheld, "1000", true
		return s
	}
	first, second := []string{dir + "/acme0"}, []string{dir + "/acme1"}
	l.expectOutput("no specification", with(first, second), "acme0\n")

	write(l.CDI+"/broken.yaml", "kind: [")
	write(l.CDI+"/acme.yaml", madeUp)
	defer os.RemoveAll(l.CDI)
	l.expectOutput("its card", with(first, second), "first acme0 acmectl driver hooked\n")
	l.expectOutput("a card that only all has", with(second, first), "acme1\n")
	l.expectOutput("both cards", with(append(first, second...), nil), "all acme0 acme1 acmectl driver hooked\n")
	l.expectOutput("no card", with(nil, nil), "\n")

	write(l.CDI+"/acme.yaml", strings.Replace(madeUp, "acmectl", "gone", 1))
	if err := l.Engine.Create(l.ctx(), with(first, second)); err == nil || !strings.Contains(err.Error(), "CDI again") {
		l.Errorf("a specification of an older driver: %v", err)
	}
}
