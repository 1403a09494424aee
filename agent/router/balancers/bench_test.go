package balancers

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/need"
)

// loadVar makes the test binary a client and a process for BenchmarkShortConnections.
const loadVar = "SLIPWAY_BALANCERS_LOAD"

// BenchmarkShortConnections measures what the balancer needs for a connection that carries a short request and its
// answer. cpu-ns/op is the time of its processors. The client and the process are in a program of their own.
func BenchmarkShortConnections(b *testing.B) {
	load := exec.Command(os.Args[0], "-test.run=^TestLoad$")
	load.Env = append(os.Environ(), loadVar+"=1")
	load.Stderr = os.Stderr
	in, err := load.StdinPipe()
	if err != nil {
		b.Fatal(err)
	}
	out, err := load.StdoutPipe()
	if err != nil {
		b.Fatal(err)
	}
	if err := load.Start(); err != nil {
		b.Fatal(err)
	}
	defer func() {
		in.Close()
		_ = load.Wait()
	}()
	said := bufio.NewReader(out)
	port := 0
	if _, err := fmt.Fscanln(said, &port); err != nil {
		b.Fatal(err)
	}
	g := start(b, api.Balancer{})
	g.apply(&backend{name: "a", port: port})
	for _, clients := range []int{1, 32} {
		b.Run(fmt.Sprint("clients=", clients), func(b *testing.B) {
			b.ReportAllocs()
			before := cpuTime()
			fmt.Fprintln(in, g.addr(), b.N, clients)
			if answer, err := said.ReadString('\n'); answer != "done\n" {
				b.Fatalf("the clients say %q, %v", answer, err)
			}
			b.ReportMetric(float64(cpuTime()-before)/float64(b.N), "cpu-ns/op")
		})
	}
}

func cpuTime() time.Duration {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u)
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// TestLoad is the clients and the process for BenchmarkShortConnections.
func TestLoad(t *testing.T) {
	need.Parent(t, loadVar)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				defer c.Close()
				_, _ = io.ReadFull(c, make([]byte, len(question)))
				_, _ = io.WriteString(c, strings.Repeat("x", 150))
			}()
		}
	}()
	fmt.Println(l.Addr().(*net.TCPAddr).Port)
	for {
		var addr string
		var n, clients int
		if _, err := fmt.Scanln(&addr, &n, &clients); err != nil {
			os.Exit(0) // without a result of the test, which nobody reads
		}
		var all sync.WaitGroup
		var left atomic.Int64
		left.Store(int64(n))
		for range clients {
			all.Go(func() {
				for left.Add(-1) >= 0 {
					ask(t, addr)
				}
			})
		}
		all.Wait()
		fmt.Println("done")
	}
}

const question = "POST / HTTP/1.1\r\nHost: x\r\nConnection: close\r\nContent-Length: 1\r\n\r\nx"

// ask sends the question in two parts, and reads the answer to its end.
func ask(t *testing.T, addr string) {
	c, err := net.Dial("tcp", addr)
	if err != nil {
		t.Error(err)
		return
	}
	defer c.Close()
	_, _ = io.WriteString(c, question[:len(question)-1])
	_, _ = io.WriteString(c, question[len(question)-1:])
	if got, err := io.Copy(io.Discard, c); err != nil || got == 0 {
		t.Errorf("%d bytes of an answer: %v", got, err)
	}
}
