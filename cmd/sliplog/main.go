package main

import (
	"fmt"
	"io"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"slipway/runtime/logfmt"
)

// The file descriptors from containerd's shim.
const (
	fdStdout = 3
	fdStderr = 4
	fdReady  = 5
)

// setPipeSize is F_SETPIPE_SZ of fcntl(2). With a larger pipe an application need not wait for the log.
const (
	setPipeSize = 1031
	pipeSize    = 1 << 20
)

func main() {
	if len(os.Args) > 4 && os.Args[1] == "nofile" {
		err := execLimited(os.Args[2], os.Args[3], os.Args[4:])
		fmt.Fprintln(os.Stderr, "the command cannot be run:", err)
		os.Exit(127)
	}
	if len(os.Args) > 2 && os.Args[1] == "await" {
		runWhenSynced(os.Args[2:])
	}
	if len(os.Args) > 1 && os.Args[1] == "synced" {
		if err := reportSynced(syncedFile, strings.Join(os.Args[2:], " ")); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	if len(os.Args) == 2 && os.Args[1] == "probe" {
		time.AfterFunc(probeMax, func() { os.Exit(1) })
		runProbe(os.Stdin, os.Stdout)
		return
	}
	signal.Ignore(syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP, syscall.SIGPIPE)
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "sliplog:", err)
		os.Exit(1)
	}
}

// run writes both streams until they end. It can fail only before it has reported that it is ready.
func run(args []string) error {
	dir, max, err := parse(args)
	if err != nil {
		return err
	}
	// The OOM killer should choose almost any other process first: an application whose logger is gone dies of
	// SIGPIPE. Without permission for this, the score stays as it is.
	_ = os.WriteFile("/proc/self/oom_score_adj", []byte("-900"), 0o644)

	w, _ := logfmt.NewWriter(dir, max) // a full disk may have space later
	var streams sync.WaitGroup
	for fd, s := range map[uintptr]logfmt.Stream{fdStdout: logfmt.Stdout, fdStderr: logfmt.Stderr} {
		_, _, _ = syscall.Syscall(syscall.SYS_FCNTL, fd, setPipeSize, pipeSize)
		streams.Go(func() { drain(w, s, os.NewFile(fd, s.String())) })
	}
	if err := os.NewFile(fdReady, "ready").Close(); err != nil {
		return fmt.Errorf("say ready on descriptor %d: %w", fdReady, err)
	}
	streams.Wait()
	w.Close(true)
	return nil
}

// drain copies a stream to the log until it ends. A bug in the writer must not end the application, so after a panic
// the rest is read and discarded.
func drain(w *logfmt.Writer, s logfmt.Stream, f *os.File) {
	defer func() {
		if v := recover(); v != nil {
			fmt.Fprintln(os.Stderr, "sliplog: panic:", v)
			_, _ = io.Copy(io.Discard, f)
		}
	}()
	w.Drain(s, f)
}

// parse parses the argument pairs.
func parse(args []string) (dir string, max int64, err error) {
	if len(args)%2 != 0 {
		return "", 0, fmt.Errorf("arguments are pairs of a name and a value, got %d", len(args))
	}
	for i := 0; i < len(args); i += 2 {
		switch args[i] {
		case "dir":
			dir = args[i+1]
		case "max":
			if max, err = strconv.ParseInt(args[i+1], 10, 64); err != nil {
				return "", 0, fmt.Errorf("max %q is not a number of bytes", args[i+1])
			}
		}
	}
	if dir == "" {
		return "", 0, fmt.Errorf("no dir given; usage: sliplog dir <path> [max <bytes>]")
	}
	return dir, max, nil
}
