package writebehind

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/e2e/virtual"
)

func TestADiskThatHangsCostsOneWait(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		var q Queue
		if err := q.Do("a", func() error { return io.ErrShortWrite }); !errors.Is(err, io.ErrShortWrite) {
			t.Errorf("a failed write returns %v", err)
		}
		var written []int
		thaw := make(chan struct{})
		began := time.Now()
		for i := range 100 {
			err := q.Do(fmt.Sprint(i%2), func() error {
				<-thaw
				written = append(written, i)
				return nil
			})
			if !errors.Is(err, ErrPending) {
				t.Errorf("write %d returns %v", i, err)
			}
		}
		if took := time.Since(began); took != patience {
			t.Errorf("the callers waited for %s", took)
		}
		close(thaw)
		if err := q.Flush(t.Context()); err != nil || !slices.Equal(written, []int{0, 99, 98}) {
			t.Errorf("written: %v, %v; want the first write and the newest of each key", written, err)
		}
	})
}

func TestALogThatHangsDropsLinesAndSaysSo(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r, w := io.Pipe()
		l := &Log{To: w}
		for range 10 {
			io.WriteString(l, strings.Repeat("x", backlogMax/2-1)+"\n")
		}
		go func() {
			l.disk.Finish()
			w.Close()
		}()
		all, _ := io.ReadAll(r)
		if rest := strings.ReplaceAll(string(all), "x", ""); strings.Count(rest, "\n") != 4 || !strings.HasSuffix(rest, "count=7\n") {
			t.Errorf("the log has %q", rest)
		}
	})
}
