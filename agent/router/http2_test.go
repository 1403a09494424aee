package router

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"sync"
	"testing"
)

// TestParallelStreamsKeepTheirBytes: the responses on one connection share its batches, and each arrives whole, also
// while the router shuts down.
func TestParallelStreamsKeepTheirBytes(t *testing.T) {
	t.Parallel()
	const streams = 50
	content := func(n int) []byte { return bytes.Repeat([]byte{byte(n)}, n*n*100) }
	var arrived sync.WaitGroup
	arrived.Add(streams)
	closing := make(chan struct{})
	g := newTLSRig(t, func(c *Config) { c.ShutdownLimit = deadline })
	g.apply(routeTo(backend(t, func(w http.ResponseWriter, r *http.Request) {
		n, _ := strconv.Atoi(r.URL.Path[1:])
		if n > 0 {
			arrived.Done()
			<-closing
		}
		w.Write(content(n))
	})))
	client := g.secure("app.test")
	get := func(n int) {
		resp, err := client.Get(fmt.Sprint("https://app.test/", n))
		if err != nil {
			t.Error(err)
			return
		}
		defer resp.Body.Close()
		if got, err := io.ReadAll(resp.Body); err != nil || resp.ProtoMajor != 2 || !bytes.Equal(got, content(n)) {
			t.Errorf("response %d has %d of %d bytes over %s: %v", n, len(got), len(content(n)), resp.Proto, err)
		}
	}
	get(0) // opens the connection
	var all sync.WaitGroup
	for n := range streams {
		all.Go(func() { get(n + 1) })
	}
	arrived.Wait()
	close(closing)
	if err := g.stop(); err != nil {
		t.Error(err)
	}
	all.Wait()
}
