// Command app is the app that visitors use. It starts slowly, and works on one request at a time.
//
//	app serve NAME  answers on PORT after BOOT, takes WORK for each request, and signs each answer with NAME
//	app idle NAME   runs until it is stopped, or until SIGUSR1 says that its work is finished
//	app nap NAME    runs for a few seconds
//	app migrate     creates the table
//	app done        exits successfully
package main

import (
	"context"
	"fmt"
	"log"
	"net/http"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"
)

const (
	queueMax   = 2 * time.Second // how long a request waits for the worker
	attemptMax = 2 * time.Second // how long one attempt to write may take
	napTime    = 4 * time.Second // long enough for a census to see it
	writeMax   = 5 * time.Second
	migrateMax = 5 * time.Minute
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	var err error
	switch os.Args[1] {
	case "serve":
		err = serve(ctx, os.Args[2])
	case "idle":
		working, stop := signal.NotifyContext(ctx, syscall.SIGUSR1)
		defer stop()
		<-working.Done()
	case "nap":
		time.Sleep(napTime)
	case "migrate":
		err = retry(ctx, migrateMax, newPostgres().migrate)
	}
	if err != nil {
		log.Fatal(err)
	}
}

func duration(variable string) time.Duration {
	d, _ := time.ParseDuration(os.Getenv(variable)) // zero if it is not set
	return d
}

func serve(ctx context.Context, name string) error {
	select {
	case <-time.After(duration("BOOT")):
	case <-ctx.Done():
		return nil
	}
	a := &app{name: name, work: duration("WORK"), worker: make(chan struct{}, 1), store: newStore()}
	server := &http.Server{Addr: ":" + os.Getenv("PORT"), Handler: a}
	failed := make(chan error, 1)
	go func() { failed <- server.ListenAndServe() }()
	select {
	case err := <-failed:
		return err
	case <-ctx.Done():
		return server.Shutdown(context.Background())
	}
}

type app struct {
	name   string
	work   time.Duration
	worker chan struct{}
	store  store
}

func (a *app) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("X-App", a.name)
	if r.URL.Path == "/up" {
		return
	}
	if !a.takeTurn() {
		http.Error(w, "the app is over capacity", http.StatusServiceUnavailable)
		return
	}
	var keys []string
	var err error
	switch {
	case r.Method == http.MethodPost:
		err = retry(r.Context(), writeMax, func(ctx context.Context) error { return a.store.add(ctx, r.URL.RawQuery) })
	case r.URL.Path == "/keys":
		keys, err = a.store.keys(r.Context())
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	fmt.Fprint(w, strings.Join(keys, "\n"))
}

// takeTurn occupies the worker for one request. It sleeps, so that the capacity does not depend on the CPU.
func (a *app) takeTurn() bool {
	select {
	case a.worker <- struct{}{}:
		time.Sleep(a.work)
		<-a.worker
		return true
	case <-time.After(queueMax):
		return false
	}
}

// retry repeats an idempotent operation until it succeeds or the limit is reached.
func retry(ctx context.Context, limit time.Duration, do func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for {
		attempt, cancel := context.WithTimeout(ctx, attemptMax)
		err := do(attempt)
		cancel()
		if err == nil || ctx.Err() != nil {
			return err
		}
		time.Sleep(400 * time.Millisecond)
	}
}
