// Command testapp is the web service that the end-to-end tests deploy. Its environment sets how it behaves. With
// arguments, it is a small tool, for images that contain no others.
package main

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/signal"
	"runtime"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/coder/websocket"
)

func main() {
	if len(os.Args) > 1 {
		os.Exit(tool(os.Args[1], os.Args[2:]))
	}
	version, port := os.Getenv("VERSION"), os.Getenv("PORT")
	fmt.Println("starting", version)
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	switch os.Getenv("MODE") {
	case "crash":
		fmt.Fprint(os.Stderr, "cannot go on: ") // one line in two writes, without a newline
		fmt.Fprint(os.Stderr, "no database")
		os.Exit(3)
	case "deaf":
		time.Sleep(time.Hour)
	case "wrongport":
		port = "9999"
	case "stubborn":
		signal.Ignore(syscall.SIGTERM)
		ctx = context.Background()
	case "greedy":
		eat()
	}
	server := &http.Server{Addr: ":" + port, Handler: handler(version)}
	if os.Getenv("MODE") == "limited" {
		time.Sleep(limitedBoot)
		server.Handler = limited(server.Handler)
	}
	go func() {
		<-ctx.Done()
		grace, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		server.Shutdown(grace)
	}()
	if err := server.ListenAndServe(); err != http.ErrServerClosed {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	time.Sleep(50 * time.Millisecond)
}

// handler responds with the version. Some paths make the process misbehave.
func handler(version string) http.Handler {
	mode, started := os.Getenv("MODE"), time.Now()
	var sick atomic.Bool
	mux := http.NewServeMux()
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		if mode == "hangs" {
			<-r.Context().Done()
		}
		if mode == "lost" {
			w.WriteHeader(http.StatusNotFound)
		}
		if mode == "broken" {
			http.Error(w, "no database", http.StatusInternalServerError)
			return
		}
		n, _ := io.Copy(io.Discard, r.Body)
		fmt.Fprintf(w, "%s %s %d\n", version, r.Method, n)
	})
	check := func(w http.ResponseWriter, _ *http.Request) {
		if mode == "unhealthy" || sick.Load() || mode == "fade" && time.Since(started) > 2*time.Second {
			http.Error(w, "not today", http.StatusInternalServerError)
		}
	}
	var orders atomic.Int64
	mux.HandleFunc("/checkout", func(w http.ResponseWriter, _ *http.Request) {
		if mode != "regressed" {
			return
		}
		switch orders.Add(1) % 10 {
		case 0, 5:
			fmt.Println("column coupon does not exist")
			w.WriteHeader(http.StatusInternalServerError)
		case 1:
			time.Sleep(2 * time.Second) // a slow query
		}
	})
	mux.HandleFunc("/check", check)
	mux.HandleFunc("/live", check)
	mux.HandleFunc("/sick", func(http.ResponseWriter, *http.Request) { sick.Store(true) })
	mux.HandleFunc("/end", func(_ http.ResponseWriter, r *http.Request) {
		code, _ := strconv.Atoi(r.URL.Query().Get("code"))
		os.Exit(code)
	})
	mux.HandleFunc("/eat", func(http.ResponseWriter, *http.Request) { eat() })
	mux.HandleFunc("/work", func(http.ResponseWriter, *http.Request) { go work(10 * time.Second) })
	mux.HandleFunc("/say", func(_ http.ResponseWriter, r *http.Request) { fmt.Println(r.URL.Query().Get("text")) })
	mux.HandleFunc("/resolve", func(w http.ResponseWriter, r *http.Request) {
		addrs, err := net.DefaultResolver.LookupHost(r.Context(), r.URL.Query().Get("name"))
		fmt.Fprintln(w, len(addrs), "addresses", err)
	})
	mux.HandleFunc("/fill", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, fill("/data/fill")) })
	mux.HandleFunc("/empty", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, os.Remove("/data/fill")) })
	mux.HandleFunc("/echo", echo)
	mux.HandleFunc("/verify", func(w http.ResponseWriter, r *http.Request) { // as forward auth
		w.Header().Set("Remote-User", "anna")
		if r.Header.Get("Cookie") != "session=anna" {
			w.WriteHeader(http.StatusUnauthorized)
		}
	})
	mux.HandleFunc("/who", func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, "user=%s prefix=%s", r.Header.Get("Remote-User"), r.Header.Get("X-Forwarded-Prefix"))
	})
	mux.HandleFunc("/metrics", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintln(w, "jobs_waiting 7")
		if mode == "miscounts" {
			fmt.Fprintln(w, "orders_lost 3")
		}
	})
	return mux
}

// eat allocates memory until the kernel kills the process.
func eat() {
	var all [][]byte
	for {
		b := make([]byte, 1<<20)
		for i := 0; i < len(b); i += 4096 {
			b[i] = 1
		}
		all = append(all, b)
		runtime.KeepAlive(all)
	}
}

// fill writes to a file until the disk is full.
func fill(path string) error {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
	if err != nil {
		return err
	}
	defer f.Close()
	for b := make([]byte, 64<<10); ; {
		if _, err := f.Write(b); err != nil {
			return err
		}
	}
}

// tool runs one of the small tools, and returns the exit code.
func tool(name string, args []string) int {
	arg := ""
	if len(args) > 0 {
		arg = args[0]
	}
	n, _ := strconv.Atoi(arg)
	var err error
	switch name {
	case "count":
		count(n)
	case "exit":
		return n
	case "task": // of a job; each tenth fails at first
		task := os.Getenv("SLIPWAY_TASK")
		if strings.HasSuffix(task, "0") && os.Getenv("SLIPWAY_TRY") == "1" {
			return 1
		}
		fmt.Println("done", task)
	case "env":
		fmt.Println(os.Getenv(arg))
	case "copy": // standard input to standard output
		_, err = io.Copy(os.Stdout, os.Stdin)
	case "read":
		var b []byte
		if b, err = os.ReadFile(arg); err == nil {
			os.Stdout.Write(b)
		}
	case "leave": // writes a file
		err = os.WriteFile(arg, []byte(args[1]), 0o644)
	case "lines":
		err = lines(arg)
	case "fill":
		err = fill(arg)
	case "sleep", "late": // late prints its name at the end
		time.Sleep(time.Duration(n) * time.Second)
		if name == "late" {
			fmt.Println(name)
		}
	case "get":
		err = get(arg)
	case "hold": // a connection to an address
		hold(arg)
	case "wait": // for SIGTERM
		fmt.Println("waiting")
		c := make(chan os.Signal, 1)
		signal.Notify(c, syscall.SIGTERM)
		<-c
	case "release": // lets the container's program end, without the rack stopping it
		err = syscall.Kill(1, syscall.SIGTERM)
	default:
		err = fmt.Errorf("no tool %q", name)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return 0
}

// get prints the response body of a URL.
func get(url string) error {
	resp, err := http.Get(url)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	_, err = io.Copy(os.Stdout, resp.Body)
	return err
}

// hold keeps a connection open, without sending anything. It connects again if that ends.
func hold(addr string) {
	for {
		if c, err := net.Dial("tcp", addr); err == nil {
			io.Copy(io.Discard, c)
			c.Close()
		}
		time.Sleep(200 * time.Millisecond) // until the next attempt
	}
}

// count prints numbered lines, with a pause of 2 ms after every 20.
func count(n int) {
	for i := range n {
		fmt.Println("count", i)
		if i%20 == 0 {
			time.Sleep(2 * time.Millisecond)
		}
	}
}

// echo sends back every message on a WebSocket.
func echo(w http.ResponseWriter, r *http.Request) {
	c, err := websocket.Accept(w, r, &websocket.AcceptOptions{InsecureSkipVerify: true})
	if err != nil {
		return
	}
	defer c.CloseNow()
	for {
		kind, b, err := c.Read(r.Context())
		if err != nil || c.Write(r.Context(), kind, b) != nil {
			return
		}
	}
}

// work uses a tenth of a CPU, until it has used an amount of CPU time. A busy machine gives it less, and for longer.
func work(amount time.Duration) {
	for end := cpuTime() + amount; cpuTime() < end; time.Sleep(90 * time.Millisecond) {
		for pause := cpuTime() + 10*time.Millisecond; cpuTime() < pause; {
		}
	}
}

// cpuTime returns what the process has used.
func cpuTime() time.Duration {
	var used syscall.Rusage
	syscall.Getrusage(syscall.RUSAGE_SELF, &used) // fails only for other arguments
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}
