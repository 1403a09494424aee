package runtimetest

import (
	"encoding/base64"
	"errors"
	"strings"
	"time"

	"slipway/api"
	"slipway/runtime"
)

func execLimit(l *testCase) {
	s := l.start(l.spec("wait"))
	x := runtime.ExecSpec{Args: []string{"/guest", "stay"}, Limit: 50 * time.Millisecond}
	if _, err := l.Engine.Exec(l.ctx(), s.ID, x); !errors.Is(err, runtime.ErrLimit) {
		l.Errorf("past its limit: %v", err)
	}
	if _, _, code := l.exec(s.ID, runtime.ExecSpec{Args: []string{"/guest", "exit", "3"}, Limit: limit}); code != 3 {
		l.Errorf("within its limit: code %d", code)
	}
}

// execLimitLeavesNothing: the main process, sleep, collects no orphans.
func execLimitLeavesNothing(l *testCase) {
	s := l.start(l.sh("exec sleep 1000"))
	hang := func(script string) (processes string) {
		x := runtime.ExecSpec{Args: []string{"/bin/sh", "-c", script}, Limit: 300 * time.Millisecond}
		if _, err := l.Engine.Exec(l.ctx(), s.ID, x); !errors.Is(err, runtime.ErrLimit) {
			l.Errorf("%s: %v", script, err)
		}
		processes, _, _ = l.exec(s.ID, runtime.ExecSpec{Args: []string{"/bin/ps", "-o", "stat,args"}})
		return processes
	}
	for _, script := range []string{
		"sleep 77 || exit 1", "sleep 77 | cat; sleep 77; true", `sh -c "setsid sleep 77; true"; true`,
	} {
		if left := hang(script); strings.Count(left, "\n") != 3 { // the head, sleep and ps
			l.Errorf("%s leaves:\n%s", script, left)
		}
	}
	if left := hang("(sleep 77 &); while :; do sleep 77; done"); strings.Contains(left, "77") {
		l.Errorf("an orphan and a loop leave:\n%s", left)
	}
}

func kernelSettings(l *testCase) {
	s := l.sh("ulimit -Sn; ulimit -Hn; ulimit -c; cd /proc/sys; cat net/core/somaxconn kernel/msgmax " +
		"net/ipv4/ip_unprivileged_port_start")
	s.Ulimits = []api.Ulimit{{Name: "core"}, {Name: "nofile", Soft: 100, Hard: 200}}
	s.Sysctls = map[string]string{"net.core.somaxconn": "77", "kernel.msgmax": "4444"}
	l.expectOutput("limits and settings", s, "100\n200\n0\n77\n4444\n0\n")
	waits := l.sh("exec sleep 1000")
	waits.Ulimits, waits.User = s.Ulimits, "33"
	id := l.start(waits).ID
	for range 20 { // the engine may race with the start of the process
		out, _, code := l.exec(id, runtime.ExecSpec{Args: []string{"sh", "-c", "ulimit -Sn; ulimit -Hn; exit 3"}})
		if out != "100\n200\n" || code != 3 {
			l.Errorf("an exec has the limits %q, and ends with %d", out, code)
		}
	}
	if _, said, code := l.exec(id, runtime.ExecSpec{Args: []string{"not-there"}}); code != 127 ||
		!strings.Contains(said, "cannot be run") {
		l.Errorf("a command that is not there ends with %d: %s", code, said)
	}
	s = l.sh("test $(ulimit -n) -gt 1024 && echo many")
	for _, name := range api.UlimitNames() {
		s.Ulimits = append(s.Ulimits, api.Ulimit{Name: name, Soft: api.UlimitMost, Hard: api.UlimitMost})
	}
	l.expectOutput("as high as possible", s, "many\n")
	for want, change := range map[string]func(*runtime.Spec){
		"can give at most":   func(s *runtime.Spec) { s.Ulimits = []api.Ulimit{{Name: "nofile", Soft: 1, Hard: 1 << 40}} },
		"net/ipv4/tcp_none":  func(s *runtime.Spec) { s.Sysctls = map[string]string{"net.ipv4.tcp_none": "1"} },
		"net/core/somaxconn": func(s *runtime.Spec) { s.Sysctls = map[string]string{"net.core.somaxconn": "many"} },
	} {
		s := l.sh("true")
		change(&s)
		err := l.Engine.Create(l.ctx(), s)
		if err == nil {
			l.removeAtEnd(s.ID)
		}
		if api.CodeOf(err) != api.CodeInvalid || !strings.Contains(err.Error(), want) ||
			strings.Contains(err.Error(), "cannot be run") {
			l.Errorf("got %v, want a refusal with %q", err, want)
		}
	}
}

// asksForNetRaw: a program whose file asks for NET_RAW starts, as Debian's ping must, and does not get it.
func asksForNetRaw(l *testCase) {
	busybox, _, _ := l.exec(l.start(l.spec("wait")).ID, runtime.ExecSpec{Args: []string{"/bin/base64", "/bin/busybox"}})
	program, err := base64.StdEncoding.DecodeString(busybox)
	if err != nil {
		l.Fatal(err)
	}
	ref := l.pulled(Image{Files: []File{{Name: "grep", Text: string(program), NetRaw: true}}})
	for user, want := range map[string]string{"0": "00000000800405fb", "1000": "0000000000000000"} {
		s := l.sh("/grep CapPrm /proc/self/status")
		s.Image, s.User = ref, user
		l.expectOutput("user "+user, s, "CapPrm:\t"+want+"\n")
	}
}

// terminalStaysOpen: a shell on a terminal that nobody is attached to waits for input, and does not end.
func terminalStaysOpen(l *testCase) {
	s := l.sh("test -t 0 && echo terminal; timeout 1 cat; echo ended with $?")
	s.TTY = true
	if out, _ := l.run(s); !strings.HasPrefix(out, "terminal\n") || !strings.HasSuffix(out, "ended with 143\n") {
		l.Errorf("got %q", out)
	}
}
