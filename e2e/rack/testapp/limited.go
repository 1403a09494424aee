package main

import (
	"net/http"
	"time"
)

// limitedBoot is how long the mode "limited" takes to start.
const limitedBoot = 8 * time.Second

// limited serves five requests a second with two workers. Health checks wait in the same queue.
func limited(next http.Handler) http.Handler {
	workers := make(chan struct{}, 2)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		select {
		case workers <- struct{}{}:
		case <-r.Context().Done():
			return
		}
		defer func() { <-workers }()
		if r.URL.Path == "/" {
			for end := cpuTime() + 3*time.Millisecond; cpuTime() < end; {
			}
			time.Sleep(400 * time.Millisecond) // as if it waited for a database
		}
		next.ServeHTTP(w, r)
	})
}
