package logdrains

import (
	"bytes"
	"io"
	"net"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/bench"
	"slipway/runtime/logfmt"
)

// TestBench measures how fast a drain sends a log to a syslog server that discards everything, next to a plain copy of
// the same files over the same connection. It runs with SLIPWAY_BENCH_DRAINS set to the file for the rows.
func TestBench(t *testing.T) {
	rows := bench.To(t, "SLIPWAY_BENCH_DRAINS")
	const size = 512 << 20
	line := append(bytes.Repeat([]byte("x"), 199), '\n')
	f := files{t.TempDir()}
	created := time.Now()
	w := f.writer(t, "pa", 2*size)
	for range size / (1000 * len(line)) {
		w.Write(logfmt.Stdout, time.Now(), bytes.Repeat(line, 1000))
	}
	w.Close(true)

	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	var received atomic.Int64
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			buf := make([]byte, 256<<10)
			for n := 0; err == nil; received.Add(int64(n)) {
				n, err = c.Read(buf)
			}
			c.Close()
		}
	}()
	measure := func(begin func()) float64 {
		received.Store(0)
		began := time.Now()
		begin()
		for received.Load() < size*99/100 {
			time.Sleep(time.Millisecond) // polls
		}
		return size / 1e6 / time.Since(began).Seconds()
	}
	plain := measure(func() {
		c, err := net.Dial("tcp", l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		segments, _ := filepath.Glob(filepath.Join(f.root, "pa", "out", "*.log"))
		for _, path := range segments {
			in, err := os.Open(path)
			if err != nil {
				t.Fatal(err)
			}
			_, err = io.CopyBuffer(struct{ io.Writer }{c}, struct{ io.Reader }{in}, make([]byte, 256<<10))
			if err != nil {
				t.Fatal(err)
			}
			in.Close()
		}
	})
	receiver, err := newTarget(api.DrainTarget{URL: "syslog+tcp://" + l.Addr().String()})
	if err != nil {
		t.Fatal(err)
	}
	stop := func() {}
	ours := measure(func() { _, stop = start(t, f, receiver, created) })
	stop()
	rows.Add("drain_over_copy", ours, "MB/s", "read the files, write them to a socket", plain, "0.5 GB of 200-byte lines as syslog over TCP, one drain; a node has to keep up with 50 MB/s")
}
