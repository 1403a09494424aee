package containerd

import (
	"context"
	"os"
	"os/exec"
	"strings"
	"testing"

	contrib "github.com/containerd/containerd/v2/contrib/apparmor"

	"slipway/api"
	"slipway/e2e/need"
	"slipway/internal/userns"
	"slipway/runtime"
	"slipway/runtime/runtimetest"
)

// signalsAChild fails unless a shell can inspect and kill its child, and signal the main process.
const signalsAChild = "sleep 600 >/dev/null 2>&1 & readlink /proc/$!/exe && kill -KILL $! && kill -CONT 1"

// TestUnderAppArmor changes the kernel's policy, so TestStackedLabels of e2e/vm runs it in a virtual machine. A container
// starts under containerd's default profile, which version 0.4.0 loads. Then the profile is replaced, as in an upgrade.
func TestUnderAppArmor(t *testing.T) {
	need.Parent(t, programsVariable)
	if err := contrib.LoadDefaultProfile(profile); err != nil {
		t.Fatal(err)
	}
	m := newMachine(t)
	m.engine.cfg.AppArmor = profile
	sh := m.startShell(t, "pold", userns.Numbered(1))
	labels, _ := sh("cat /proc/1/attr/current /proc/self/attr/current")
	if !strings.Contains(labels, profile+"//&unconfined") {
		t.Fatalf("the kernel does not stack the label: %s", labels)
	}
	out, ok := sh("kill -CONT $$")
	t.Logf("with containerd's profile, the labels are %q, and a signal gives %q", labels, out)
	if ok {
		t.Error("containerd's profile allows the signal, so this test does not show that it is replaced")
	}

	if name, err := LoadAppArmor(t.Context()); name != profile || err != nil {
		t.Fatalf("the profile is %q: %v", name, err)
	}
	if out, ok := sh(signalsAChild); !ok {
		t.Errorf("a running container after the replacement: %s", out)
	}
	checkProfileRules(t)

	if err := os.WriteFile("/sys/kernel/security/apparmor/.remove", []byte(profile), 0); err != nil {
		t.Fatal(err)
	}
	for id, users := range map[api.ProcessID]userns.Range{"pusers": userns.Numbered(1), "phost": 0} {
		out, ok := m.startShell(t, id, users)("cat /proc/self/attr/current; " + signalsAChild)
		t.Logf("with our profile, %s prints %q", id, out)
		if !ok || !strings.HasPrefix(out, profile) {
			t.Errorf("%s, created after the profile was unloaded, is not confined or cannot send signals", id)
		}
	}
}

// startShell starts a container, and returns a function that runs a command line in it.
func (m *machine) startShell(t *testing.T, id api.ProcessID, users userns.Range) func(string) (out string, ok bool) {
	t.Helper()
	image := m.push(t, runtimetest.Image{})
	_, err := m.engine.Pull(t.Context(), image, nil)
	if err == nil {
		err = m.engine.Create(t.Context(), runtime.Spec{ID: id, Image: image, Users: users,
			Command: []string{"sleep", "3600"}, Log: runtime.Log{Dir: t.TempDir()}})
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { m.engine.Remove(context.Background(), id) }) // the machine reports a container that is left
	if _, err := m.engine.Start(t.Context(), id); err != nil {
		t.Fatal(err)
	}
	return func(line string) (string, bool) {
		var out strings.Builder
		code, err := m.engine.Exec(t.Context(), id,
			runtime.ExecSpec{Args: []string{"sh", "-c", "exec 2>&1; " + line}, Streams: runtime.Streams{Stdout: &out}})
		if err != nil {
			t.Fatal(err)
		}
		return out.String(), code == 0
	}
}

// checkProfileRules runs commands as root outside a container, where only the profile can deny them.
func checkProfileRules(t *testing.T) {
	dir := t.TempDir()
	for line, allowed := range map[string]bool{
		"echo text >file && ln file link && rm file link":                 true,
		"echo 100 >/proc/self/oom_score_adj":                              true,
		"cat /proc/sys/kernel/hostname /sys/fs/cgroup/cgroup.controllers": true,
		"logger --socket-errors=on a message over a Unix socket":          true,
		"kill -CONT $$":                         true,
		"kill -CONT $PPID":                      false,
		"readlink /proc/$PPID/exe":              false,
		"unshare --mount mount -t tmpfs none .": false,
		": >>/proc/sys/kernel/hostname":         false,
		": >>/proc/sys/vm/swappiness":           false,
		": >>/sys/class/net/lo/mtu":             false,
		"cat /sys/kernel/security/lsm":          false,
		"cat /sys/firmware/memmap/0/type":       false,
	} {
		for _, label := range []string{"unconfined", profile, profile + "//&unconfined", "crun//&" + profile} {
			cmd := exec.Command("aa-exec", "--profile", label, "--", "sh", "-c", line)
			cmd.Dir = dir
			out, err := cmd.CombinedOutput()
			if want := allowed || label == "unconfined"; (err == nil) != want {
				t.Errorf("%s as %s: %v, %s; want success: %t", line, label, err, out, want)
			}
		}
	}
}
