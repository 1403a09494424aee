package main

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"slipway/e2e/need"
)

// What runs leave behind, until make clean.
var (
	logs      = absolute("bin/logs")      // all that go test has printed
	artifacts = absolute("bin/artifacts") // pictures of the console
	corpus    = absolute("bin/fuzz")      // the inputs that fuzzers have found worth keeping
	records   = absolute("bin/long")      // how each long test has ended
)

func absolute(path string) string {
	wd, _ := os.Getwd() // without it, the path stays relative
	return filepath.Join(wd, path)
}

// fileName is the name of a job as that of a file.
func (j job) fileName() string {
	return strings.NewReplacer("/", "-", " ", "-", ",", "").Replace(j.name)
}

// goTest runs a job. Tests that fail are in the tally, and no error.
func goTest(j job, all packages, out io.Writer) (tally, error) {
	for _, dir := range []string{logs, artifacts} {
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return tally{}, err
		}
	}
	log, err := os.Create(filepath.Join(logs, j.fileName()+".log"))
	if err != nil {
		return tally{}, err
	}
	defer log.Close()
	if j.target != inTest && len(j.packages) > 1 {
		compile(j)
	}
	if len(j.only) > 0 {
		dir, err := os.MkdirTemp("", "slipway-suite-")
		if err != nil {
			return tally{}, err
		}
		defer os.RemoveAll(dir)
		if j, err = selecting(j, dir); err != nil {
			return tally{}, err
		}
	}
	j = withCache(j)
	cmd := j.command(slices.Concat([]string{"test", "-json", "-vet=off"}, j.flags), "-args")
	cmd.Args = append(cmd.Args, j.args...)
	events, err := cmd.StdoutPipe()
	if err != nil {
		return tally{}, err
	}
	if err := cmd.Start(); err != nil {
		return tally{}, err
	}
	r := newReader(j.target, all, log.Name(), out)
	if err := r.read(events, log); err != nil {
		_ = cmd.Process.Kill() // it may have ended
		_ = cmd.Wait()
		return tally{}, err
	}
	if err := cmd.Wait(); err != nil && len(r.failed) == 0 {
		r.failed = append(r.failed, fmt.Sprintf("%s: go test: %v", j.name, err))
	}
	return r.tally, nil
}

// selecting gives each package of a job its own -run flag, by way of files in dir. One flag for all would also select
// tests of the same name in other packages.
func selecting(j job, dir string) (job, error) {
	for _, path := range j.packages {
		own := slices.DeleteFunc(slices.Clone(j.only), func(t test) bool { return t.pkg != path })
		folder := filepath.Join(dir, absolute(path))
		if err := os.MkdirAll(folder, 0o755); err != nil {
			return j, err
		}
		if err := os.WriteFile(filepath.Join(folder, "run"), []byte(pattern(own)), 0o644); err != nil {
			return j, err
		}
	}
	const script = `run=$(cat "$SLIPWAY_SELECTED$PWD/run") && exec "$0" "-test.run=$run" "$@"`
	j.flags = append(slices.Clone(j.flags), "-exec=sh -c '"+script+"'")
	j.env = append(slices.Clone(j.env), "SLIPWAY_SELECTED="+dir)
	return j, nil
}

// compile builds what a job needs before its first test starts, because compilers starve beside racks. go test reports
// what does not compile.
func compile(j job) {
	args := []string{"list", "-export", "-deps", "-test"}
	for _, flag := range j.flags {
		if flag == "-race" || strings.HasPrefix(flag, "-gcflags=") {
			args = append(args, flag)
		}
	}
	_ = j.command(args).Run()
}

// command returns a command of go on the packages of the job.
func (j job) command(before []string, after ...string) *exec.Cmd {
	args := slices.Clone(before)
	for _, path := range j.packages {
		args = append(args, "./"+path)
	}
	cmd := exec.Command(cmp.Or(os.Getenv("GO"), "go"), append(args, after...)...)
	// There is more memory than processor time, so tests collect garbage less often.
	always := []string{"GOGC=200", need.InstallVariable + "=1", need.LongVariable + "="}
	cmd.Env = slices.Concat(os.Environ(), always, j.env)
	cmd.Stderr = os.Stderr
	return cmd
}
