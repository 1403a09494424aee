package containerd

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/containerd/containerd/v2/pkg/cio"

	"slipway/api"
	"slipway/runtime"
	"slipway/runtime/logfmt"
)

// TestLastWordsReachTheLog says that nobody learns of the end of a process before its output is in the log: a client
// that attaches too late is sent what is there.
func TestLastWordsReachTheLog(t *testing.T) {
	for name, end := range map[string]func(*Engine) error{
		"attached too late": func(e *Engine) error { return e.Attach(t.Context(), "late", runtime.Streams{}) },
		"removed":           func(e *Engine) error { e.detach(t.Context(), "late"); return nil },
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			log, err := logfmt.NewWriter(filepath.Join(dir, "log"), 1<<20)
			if err != nil {
				t.Fatal(err)
			}
			pipes, err := cio.NewFIFOSetInDir(dir, "late", false)
			if err != nil {
				t.Fatal(err)
			}
			near, err := cio.NewDirectIO(context.Background(), pipes)
			if err != nil {
				t.Fatal(err)
			}
			var process []*os.File
			for _, path := range []string{pipes.Stdout, pipes.Stderr} {
				f, err := os.OpenFile(path, os.O_WRONLY, 0)
				if err != nil {
					t.Fatal(err)
				}
				process = append(process, f)
			}
			a := newAttachment(near)
			a.log = log
			e := &Engine{attached: map[api.ProcessID]*attachment{"late": a}}
			go e.drain("late")
			for begun := false; !begun; {
				e.mu.Lock()
				begun = a.over
				e.mu.Unlock()
			}

			result := make(chan error, 1)
			go func() { result <- end(e) }()
			select {
			case err := <-result:
				t.Fatalf("ended with %v while output was on its way", err)
			case <-time.After(20 * time.Millisecond): // it would have answered long ago
			}
			for _, f := range process {
				if _, err := f.WriteString("last words\n"); err != nil {
					t.Error(err)
				}
				f.Close()
			}
			if err := <-result; err != nil && api.CodeOf(err) != api.CodeNotFound {
				t.Error(err)
			}
			var kept strings.Builder
			files, _ := filepath.Glob(filepath.Join(dir, "log", "*"))
			for _, f := range files {
				b, _ := os.ReadFile(f)
				kept.Write(b)
			}
			if n := strings.Count(kept.String(), "last words"); n != 2 {
				t.Errorf("the log has %d of 2 lines: %q", n, kept.String())
			}
		})
	}
}

// TestPipesThatTheShimHasClosed: a client whose process ends while it attaches again does not wait forever.
func TestPipesThatTheShimHasClosed(t *testing.T) {
	dir := t.TempDir()
	c := cio.Config{Stdout: dir + "/stdout", Stderr: dir + "/stderr"}
	for _, path := range []string{c.Stdout, c.Stderr} {
		if err := syscall.Mkfifo(path, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	near, err := reopen(c)
	if err != nil {
		t.Fatal(err)
	}
	a := newAttachment(near)
	defer a.close()
	giveUp := time.AfterFunc(30*time.Second, a.close)
	a.copyAll(runtime.Streams{})
	if !giveUp.Stop() {
		t.Error("the output has no end")
	}
}
