package agent

import (
	"sync"

	"slipway/api"
)

// reports holds the statuses that servers have not acknowledged. It keeps only the newest of each process, so its size
// is bounded by the processes of the node.
type reports struct {
	wake chan struct{} // capacity 1

	mu             sync.Mutex
	seq            uint64
	pending        map[api.ProcessID]api.ProcessReport // to send
	unacknowledged map[api.ProcessID]sentStatus        // sent, not acknowledged
	questions      map[api.ProcessID]question
}

type sentStatus struct {
	seq    uint64
	status api.ProcessReport
}

// question waits for the acknowledgement of the batch seq, or of a later one.
type question struct {
	seq      uint64
	answered chan struct{}
}

func newReports() *reports {
	return &reports{wake: make(chan struct{}, 1), pending: map[api.ProcessID]api.ProcessReport{},
		unacknowledged: map[api.ProcessID]sentStatus{}, questions: map[api.ProcessID]question{}}
}

// add queues a status, in place of an older one of the same process.
func (r *reports) add(id api.ProcessID, s api.ProcessReport) {
	r.mu.Lock()
	r.pending[id] = s
	r.mu.Unlock()
	select {
	case r.wake <- struct{}{}:
	default:
	}
}

// ask queues a status, and returns a channel that is closed when the leader acknowledges anything sent from now on.
func (r *reports) ask(id api.ProcessID, s api.ProcessReport) <-chan struct{} {
	r.mu.Lock()
	q := question{seq: r.seq + 1, answered: make(chan struct{})}
	r.questions[id] = q
	r.mu.Unlock()
	r.add(id, s)
	return q.answered
}

// answer closes the questions up to seq.
func (r *reports) answer(seq uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for id, q := range r.questions {
		if q.seq <= seq {
			close(q.answered)
			delete(r.questions, id)
		}
	}
}

// take returns the statuses to send and their sequence number.
func (r *reports) take() (uint64, map[api.ProcessID]api.ProcessReport) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.pending) == 0 {
		return 0, nil
	}
	r.seq++
	batch := r.pending
	r.pending = map[api.ProcessID]api.ProcessReport{}
	for id, s := range batch {
		r.unacknowledged[id] = sentStatus{seq: r.seq, status: s}
	}
	return r.seq, batch
}

// acknowledge drops the statuses up to seq: they are durable on the servers.
func (r *reports) acknowledge(seq uint64) {
	r.answer(seq)
	r.mu.Lock()
	defer r.mu.Unlock()
	for id, f := range r.unacknowledged {
		if f.seq <= seq {
			delete(r.unacknowledged, id)
		}
	}
}

// rewind queues everything that was sent but not acknowledged, for a new session.
func (r *reports) rewind() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for id, f := range r.unacknowledged {
		if _, newer := r.pending[id]; !newer {
			r.pending[id] = f.status
		}
		delete(r.unacknowledged, id)
	}
}
