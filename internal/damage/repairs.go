package damage

import (
	"crypto/rand"
	"fmt"
	"log/slog"
	"slices"
	"sync"

	"slipway/api"
)

// repairsKept is how many repairs a program remembers.
const repairsKept = 32

// Repairs logs what a program has repaired, and keeps it for the rack's events. It is safe for concurrent use. A nil
// *Repairs keeps nothing.
type Repairs struct {
	log *slog.Logger

	mu    sync.Mutex
	all   []api.Repair
	added chan struct{}
}

// NewRepairs returns an empty list.
func NewRepairs(log *slog.Logger) *Repairs { return &Repairs{log: log, added: make(chan struct{})} }

// Add records a repair.
func (r *Repairs) Add(format string, args ...any) {
	if r == nil {
		return
	}
	repair := api.Repair{ID: rand.Text(), Message: fmt.Sprintf(format, args...)}
	r.log.Warn("repaired", "what", repair.Message)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.all = append(r.all[max(0, len(r.all)+1-repairsKept):], repair)
	close(r.added)
	r.added = make(chan struct{})
}

// List returns the repairs, oldest first, and a channel that is closed when there is another.
func (r *Repairs) List() ([]api.Repair, <-chan struct{}) {
	if r == nil {
		return nil, nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.all), r.added
}

// Discard takes the result of a check. It sets a damaged file aside, so that its owner creates a new one, and returns
// any other error unchanged.
func (r *Repairs) Discard(checked error) error {
	found := Of(checked)
	if found == nil {
		return checked
	}
	if err := SetAside(found.Path); err != nil {
		return err
	}
	r.Add("%v; the file was set aside and is rebuilt", found)
	return nil
}
