package routes

import (
	"hash/fnv"
	"sync"

	"slipway/api"
)

// worstClients finds the clients with the most failed requests in constant memory, with the Space-Saving algorithm. A
// client with more than a sixteenth of all failures always has a slot.
type worstClients struct {
	mu    sync.Mutex
	slots [16]clientSlot
}

// clientSlot counts the requests of a client since it took the slot.
type clientSlot struct {
	client uint32
	counts api.CanaryClient
	// weight is the number of failures of all clients that have had the slot.
	weight uint64
}

// count adds one request. A client takes a free slot with any request, so that the counts are exact if there are few
// clients. It takes the lightest slot of another client only with a failure.
func (w *worstClients) count(number string, request api.CanaryClient) {
	h := fnv.New32a() // the same at every router, so that the leader can add their counts up
	_, _ = h.Write([]byte(number))
	client := h.Sum32()

	w.mu.Lock()
	defer w.mu.Unlock()
	lightest := &w.slots[0]
	for i := range w.slots {
		s := &w.slots[i]
		if s.client == client || s.counts.Requests == 0 {
			*s = clientSlot{client, s.counts.Add(request), s.weight + request.Failures()}
			return
		}
		if s.weight < lightest.weight {
			lightest = s
		}
	}
	if request.Failures() > 0 {
		*lightest = clientSlot{client, request, lightest.weight + 1}
	}
}

// repeated returns the clients that have had more than one failure; nil for none.
func (w *worstClients) repeated() (all map[uint32]api.CanaryClient) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, s := range w.slots {
		if s.counts.Failures() > 1 {
			if all == nil {
				all = map[uint32]api.CanaryClient{}
			}
			all[s.client] = s.counts
		}
	}
	return all
}
