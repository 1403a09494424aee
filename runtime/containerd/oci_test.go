package containerd

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"slipway/api"
	"slipway/e2e/hosts"
	"slipway/e2e/need"
	"slipway/internal/userns"
	"slipway/runtime"
	"slipway/runtime/runtimetest"
)

// crunVariable has the path of a crun that runs all containers of the tests.
const crunVariable = "SLIPWAY_TEST_CRUN"

// TestWithCrun runs tests with crun, on a host of e2e/hosts. That has no controllers in both versions of cgroups.
func TestWithCrun(t *testing.T) {
	need.Long(t)
	need.Containers(t)
	crun := need.Conda(t, "crun=1.27") + "/bin/crun"
	const tests = "TestSuite|TestEachKeeps|TestCrunIsNotTried|TestLimitsReach|TestLastWords|TestNobodyStays"
	rig, err := hosts.New(hosts.Config{Dir: t.TempDir(), Names: []string{"crun"}, Bound: true})
	if err != nil {
		t.Fatal(err)
	}
	defer rig.Close()
	cmd := rig.Host(0).Command(t.Context(), os.Args[0], "-test.v", "-test.run", tests)
	cmd.Env = append(os.Environ(), crunVariable+"="+crun)
	cmd.Stdout, cmd.Stderr = t.Output(), t.Output()
	if err := cmd.Run(); err != nil {
		t.Error(err)
	}
}

// TestCrunIsNotTriedInAUserNamespace: it would fail, and the start would take twice as long.
func TestCrunIsNotTriedInAUserNamespace(t *testing.T) {
	need.Parent(t, crunVariable)
	m := newMachine(t)
	var log strings.Builder
	m.engine.cfg.Log = slog.New(slog.NewTextHandler(&log, nil))
	ref := m.push(t, runtimetest.Image{})
	if _, err := m.engine.Pull(t.Context(), ref, nil); err != nil {
		t.Fatal(err)
	}
	s := runtime.Spec{ID: "pusers", Image: ref, Command: []string{"sleep", "1000"}, Users: userns.Numbered(7)}
	if err := errors.Join(m.engine.Create(t.Context(), s), m.engine.Remove(t.Context(), s.ID)); err != nil {
		t.Fatal(err)
	}
	if strings.Contains(log.String(), "crun") {
		t.Error(log.String())
	}
}

// TestEachKeepsItsRuntime: an agent with another choice can use and remove the containers of the one before. If crun
// has gone, new containers get runc.
func TestEachKeepsItsRuntime(t *testing.T) {
	crun := need.Parent(t, crunVariable)
	m := newMachine(t)
	ref := m.push(t, runtimetest.Image{})
	if _, err := m.engine.Pull(t.Context(), ref, nil); err != nil {
		t.Fatal(err)
	}
	for id, c := range map[api.ProcessID]struct{ first, next, state string }{
		"prunc": {"", crun, "state.json"}, "pcrun": {crun, "", "status"},
		"pgone": {m.dir + "/gone/crun", "", "state.json"},
	} {
		m.engine.cfg.Runtime = c.first
		if err := m.engine.Create(t.Context(), runtime.Spec{ID: id, Image: ref, Command: []string{"sleep", "1000"}}); err != nil {
			t.Fatal(err)
		}
		m.engine.cfg.Runtime = c.next
		if _, err := m.engine.Start(t.Context(), id); err != nil {
			t.Fatal(err)
		}
		if _, err := os.Stat(filepath.Join("/run/containerd/runc", m.cgroup, string(id), c.state)); err != nil {
			t.Errorf("%s has another runtime: %v", id, err)
		}
		code, err := m.engine.Exec(t.Context(), id, runtime.ExecSpec{Args: []string{"grep", "-q", "Seccomp:.2", "/proc/1/status"}})
		if code != 0 || err != nil {
			t.Errorf("look for seccomp in %s: %d, %v", id, code, err)
		}
		if err := m.engine.Remove(t.Context(), id); err != nil {
			t.Error(err)
		}
	}
}

func TestChooseRuntime(t *testing.T) {
	const good = "crun version 1.27.1\n+SYSTEMD +CAP +SECCOMP +YAJL"
	for name, c := range map[string]struct {
		says, controllers, refusal string
		v2                         bool
	}{
		"v2":              {says: good + " +EBPF", v2: true},
		"v2 without eBPF": {says: good, v2: true, refusal: "without eBPF"},
		"good":            {says: good},
		"newer":           {says: "crun version 2.0\n+SECCOMP"},
		"missing":         {refusal: "not found"},
		"old":             {says: "crun version 1.8.1\n+SECCOMP", refusal: "1.8 is too old"},
		"another program": {says: "runc version 1.1.5", refusal: "is not crun"},
		"without seccomp": {says: "crun version 1.27\n+CAP", refusal: "without seccomp"},
		"hybrid":          {says: good, controllers: "hugetlb", refusal: "both cgroup v1 and v2 (hugetlb)"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			t.Setenv("PATH", dir)
			want := filepath.Join(dir, "crun")
			files := map[string]string{filepath.Join(dir, "unified/cgroup.controllers"): c.controllers + "\n"}
			if c.v2 {
				files[filepath.Join(dir, "cgroup.controllers")] = "cpu memory\n"
			}
			if c.says != "" {
				files[want] = "#!/bin/sh\necho '" + c.says + "'\n"
			}
			for file, text := range files {
				os.MkdirAll(filepath.Dir(file), 0o755)
				if err := os.WriteFile(file, []byte(text), 0o755); err != nil {
					t.Fatal(err)
				}
			}
			if c.refusal != "" {
				want = ""
			}
			if got, err := chooseRuntime(t.Context(), "auto", dir); got != want || err != nil {
				t.Errorf("auto: %q, %v; want %q", got, err, want)
			}
			if got, err := chooseRuntime(t.Context(), "runc", dir); got != "" || err != nil {
				t.Errorf("runc: %q, %v", got, err)
			}
			got, err := chooseRuntime(t.Context(), "crun", dir)
			if got != want || want == "" && (api.CodeOf(err) != api.CodeInvalid || !strings.Contains(err.Error(), c.refusal)) {
				t.Errorf("crun: %q, %v; want %q, %q", got, err, want, c.refusal)
			}
		})
	}
}
