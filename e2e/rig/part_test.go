package rig

import (
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"testing"
	"time"

	"slipway/e2e/await"
	"slipway/e2e/need"
)

// TestThreadsEnd: a program that is bound to the tests continues when threads of the tests end, as those do that work in
// namespaces.
func TestThreadsEnd(t *testing.T) {
	need.Rack(t)
	bin := t.TempDir()
	if err := os.WriteFile(filepath.Join(bin, "slipwayd"), []byte("#!/bin/sh\nexec sleep 600\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	r, err := New(Config{Dir: t.TempDir(), Bin: bin, Place: OnLoopback, Servers: 1, Bound: true})
	if err != nil {
		t.Fatal(err)
	}
	p := r.Servers()[0]
	if err := p.Start(); err != nil {
		t.Fatal(err)
	}
	defer p.Kill()
	const all = 100 // more than there are threads, so that each of them gets one to do
	var ready, ended sync.WaitGroup
	ready.Add(all)
	for range all {
		ended.Go(func() {
			runtime.LockOSThread() // never unlocked: the thread ends with the goroutine
			ready.Done()
			ready.Wait()
		})
	}
	ended.Wait()
	if _, dead := await.Until(time.Second, func() (string, bool) { return "", p.PID() == 0 }); dead {
		t.Error("the program has ended")
	}
}
