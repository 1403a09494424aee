package bubble

import (
	"archive/tar"
	"compress/gzip"
	"io"
	"math/rand/v2"
	"net/http"
	"net/url"
	"regexp"
	"runtime"
	"runtime/debug"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/need"
)

// TestLargeSourceTakesNoMemory: uploading and building a large source takes little memory. The source has half a
// gigabyte, and its manifest comes last. Client and server share the heap that is measured.
func TestLargeSourceTakesNoMemory(t *testing.T) {
	need.Time(t)
	defer debug.SetGCPercent(debug.SetGCPercent(100)) // the bound includes garbage, so GOGC must not count
	const size, bound = 200 * api.MiB, 64 * api.MiB
	inBubble(t, []string{"n1"}, func(r *rack) {
		c := newConvox(r)
		defer c.http.CloseIdleConnections()
		r.must(r.CreateApp(r.ctx, "shop"))
		heap := watchHeap()
		source := largeSource(int64(size), heap.look)
		defer source.Close()
		req, err := http.NewRequestWithContext(r.ctx, "POST", "https://"+httpAddr+"/apps/shop/objects/tmp/large.tgz", source)
		if err != nil {
			t.Fatal(err)
		}
		req.SetBasicAuth("convox", c.tokens["deploy"])
		status, text := c.plain(req)
		m := regexp.MustCompile(`"url":"(object://shop/sha256:[0-9a-f]{64})"`).FindStringSubmatch(text)
		if status != http.StatusOK || m == nil {
			t.Fatalf("upload: %d %s", status, text)
		}
		stop := heap.poll()
		c.do(ask{row: "POST /apps/{app}/builds", path: "/apps/shop/builds", form: url.Values{"url": {m[1]}, "description": {"large"}}, want: `"id":"B[A-Z]{10}"`})
		stop()
		if grown := heap.grown(); grown > bound {
			t.Errorf("the heap grew by %s", grown)
		} else {
			t.Logf("the heap grew by %s", grown)
		}
	})
}

// largeSource returns a compressed tar with a manifest and a file of random bytes of the given size. It is generated
// while it is read. look is called regularly.
func largeSource(size int64, look func()) io.ReadCloser {
	out, in := io.Pipe()
	go func() {
		z, err := gzip.NewWriterLevel(in, gzip.NoCompression)
		if err != nil {
			panic(err) // the level is valid
		}
		w := tar.NewWriter(z)
		write := func(name string, size int64, from io.Reader) {
			if err == nil {
				err = w.WriteHeader(&tar.Header{Name: name, Mode: 0o644, Size: size, Typeflag: tar.TypeReg})
			}
			for ; err == nil && size > 0; size -= 8 << 20 {
				_, err = io.CopyN(w, from, min(size, 8<<20))
				look()
			}
		}
		write("./data", size, rand.NewChaCha8([32]byte{}))
		write("./convox.yml", int64(len(shop)), strings.NewReader(shop))
		if err == nil {
			err = w.Close()
		}
		if err == nil {
			err = z.Close()
		}
		in.CloseWithError(err)
	}()
	return out
}

// heapWatch records the largest heap.
type heapWatch struct{ before, most uint64 }

func watchHeap() *heapWatch {
	runtime.GC()
	h := &heapWatch{}
	h.look()
	h.before = h.most
	return h
}

// look measures the heap in use, including garbage.
func (h *heapWatch) look() {
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	h.most = max(h.most, m.HeapInuse)
}

// poll calls look until stop is called.
func (h *heapWatch) poll() (stop func()) {
	ending, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		for {
			h.look()
			select {
			case <-ending:
				return
			case <-time.After(time.Millisecond): // virtual time: passes only when everything waits
			}
		}
	}()
	return func() {
		close(ending)
		<-ended
	}
}

func (h *heapWatch) grown() api.Bytes { return api.Bytes(h.most - h.before) }
