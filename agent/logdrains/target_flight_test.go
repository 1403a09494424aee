package logdrains

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"strings"
	"syscall"
	"testing"
	"time"
)

// forgetful is a syslog server that ends again and again. It then loses what it has read and not counted yet, and what
// it has not read.
type forgetful struct {
	net.Listener
	got  []int // how often each line came
	ends int
}

// receiveMax limits the receive buffer of forgetful, in bytes. Linux doubles the number that a program sets.
const receiveMax = 128 << 10

func newForgetful(t *testing.T, lines int) *forgetful {
	t.Helper()
	config := net.ListenConfig{Control: func(_, _ string, c syscall.RawConn) error {
		return c.Control(func(fd uintptr) {
			_ = syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_RCVBUF, receiveMax/2)
		})
	}}
	l, err := config.Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return &forgetful{Listener: l, got: make([]int, lines+1)}
}

// serve counts the lines of each connection, up to a number, until the listener is closed.
func (f *forgetful) serve(each int) {
	for {
		c, err := f.Accept()
		if err != nil {
			return
		}
		if f.count(c, each) {
			f.ends++
		}
		c.Close()
	}
}

// count counts the lines of a connection. After a number of them it returns true, and forgets what it has read already.
// It does not do that once the last lines may be on their way: the target could not tell it from a receiver that has
// dealt with all of them.
func (f *forgetful) count(c net.Conn, each int) bool {
	const last = 10_000                      // more than fit into all buffers
	lines := bufio.NewReaderSize(c, 128<<10) // like rsyslog
	for n := 1; ; n++ {
		text, err := lines.ReadString('\n')
		if err != nil {
			return false
		}
		seq := 0
		if _, err := fmt.Sscanf(text[strings.LastIndexByte(text, ' ')+1:], "%d", &seq); err == nil {
			f.got[seq]++
		}
		if n >= each && seq < len(f.got)-last {
			return true
		}
	}
}

// TestOnlyWhatCanBeLostIsSentAgain: a receiver ends many times while lines come in. It gets all of them, and after each
// end only as many again as its program and its machine may have held. How often it ended before makes no difference.
func TestOnlyWhatCanBeLostIsSentAgain(t *testing.T) {
	const total, batch, each = 400_000, 500, 15_000
	f := newForgetful(t, total)
	served := make(chan struct{})
	go func() {
		defer close(served)
		f.serve(each)
	}()
	target := open(t, "syslog+tcp://"+f.Addr().String()+"?framing=newline")
	log := &logSource{App: "shop", Service: "web", Process: "p1", Node: "node-1"}
	lines := make([]logLine, batch)
	for next := 0; next < total; {
		for i := range lines {
			lines[i] = logLine{logSource: log, Seq: uint64(next + i + 1), At: time.Unix(1795467600, 0), Stream: "stdout",
				Text: fmt.Appendf(nil, "line %d", next+i+1)}
		}
		n := min(batch, total-next)
		switch o := target.Send(context.Background(), lines[:n]); o.Verdict {
		case batchAccepted:
			next += n
		case targetBroken:
			next += n - target.Unsettled()
		default:
			t.Fatalf("%+v", o)
		}
		if next == total {
			target.Close()
			next -= target.Unsettled()
		}
	}
	f.Close()
	<-served
	repeated := 0
	for seq, times := range f.got[1:] {
		if times == 0 {
			t.Fatalf("line %d is lost", seq+1)
		}
		repeated += times - 1
	}
	const shortest = 90 // bytes of a line with its frame
	most := f.ends * (heldMax + 2*receiveMax + frameMax) / shortest
	t.Logf("%d lines came again after %d ends; the most is %d", repeated, f.ends, most)
	if f.ends < total/each || repeated > most {
		t.Errorf("%d lines came again after %d ends, more than %d", repeated, f.ends, most)
	}
}
