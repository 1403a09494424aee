package main

import (
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"time"
)

const (
	// trimFirst is how long a daemon keeps the heap that only its start needs.
	trimFirst = 30 * time.Second
	trimEvery = time.Minute
	// smallHeap is the most live data for which an extra garbage collection costs next to nothing.
	smallHeap = 64 << 20
)

// keepHeapSmall returns unused heap to the kernel, for the life of the program. The Go runtime would keep as much as
// the heap may grow to before the next collection, which on a small server is the memory of several apps.
var keepHeapSmall = sync.OnceFunc(func() {
	time.AfterFunc(trimFirst, func() {
		debug.FreeOSMemory()
		live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
		for range time.Tick(trimEvery) {
			metrics.Read(live)
			if live[0].Value.Uint64() <= smallHeap {
				debug.FreeOSMemory()
			}
		}
	})
})
