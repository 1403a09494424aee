package visitors

import (
	"flag"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"slipway/e2e/need"
	"slipway/e2e/programs"
)

var prebuilt = flag.String("programs", "", "directory with slipway, slipwayd and sliplog; by default they are built")

func findTools(t *testing.T) tools {
	need.Containers(t)
	need.Program(t, "mkfs.ext4", "fsfreeze")
	found := tools{bin: *prebuilt, app: filepath.Join(t.TempDir(), "app"), haproxy: need.Path(t, "haproxy")}
	if found.bin == "" {
		found.bin = programs.OfRacks(t)
	}
	if !filepath.IsAbs(found.bin) {
		found.bin = filepath.Join(need.Repository(t), found.bin)
	}
	if err := programs.Build(filepath.Dir(found.app), "slipway/e2e/visitors/app"); err != nil {
		t.Fatal(err)
	}
	return found
}

// pool runs cases on several racks at once. A rack that has healed takes the next case for its layout.
type pool struct {
	tools    tools
	starting chan struct{} // limits how many racks start at once, because that takes much CPU

	mu      sync.Mutex
	waiting []faultCase
	records map[string]record
}

// run runs each case as a subtest, and returns the records by name.
func run(t *testing.T, racks int, cases []faultCase) map[string]record {
	if racks < 1 {
		t.Fatalf("-racks is %d; give at least 1", racks)
	}
	p := &pool{tools: findTools(t), starting: make(chan struct{}, 2), waiting: cases, records: map[string]record{}}
	var workers sync.WaitGroup
	for range racks {
		workers.Go(func() { p.work(t) })
	}
	workers.Wait()
	return p.records
}

// take removes the next case from the queue, if possible one for the given layout. Layouts with few cases are not worth
// a second rack, so it returns all their cases at once.
func (p *pool) take(preferred layout) []faultCase {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.waiting) == 0 {
		return nil
	}
	next := p.waiting[max(0, slices.IndexFunc(p.waiting, func(c faultCase) bool { return c.layout == preferred }))]
	rare := next.layout != separate && next.layout != together
	chosen := func(c faultCase) bool { return c.name == next.name || rare && c.layout == next.layout }
	taken := where(p.waiting, chosen)
	p.waiting = slices.DeleteFunc(p.waiting, chosen)
	return taken
}

func (p *pool) work(t *testing.T) {
	r := &rack{}
	for cases := p.take(""); len(cases) > 0; cases = p.take(r.layout) {
		for _, c := range cases {
			t.Run(c.name, func(t *testing.T) { p.runCase(t, r, c) })
		}
	}
	if err := r.close(); err != nil {
		t.Error(err)
	}
}

func (p *pool) runCase(t *testing.T, r *rack, c faultCase) {
	defer r.inspectLogs()
	if !r.reusable || r.layout != c.layout {
		p.replace(t, r, c.layout)
	}
	r.Test = r.On(t)
	r.reusable = false // until it has healed
	seen := r.play(c)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.records[c.name] = seen
}

func (p *pool) replace(t *testing.T, r *rack, l layout) {
	if err := r.close(); err != nil {
		t.Error(err)
	}
	p.starting <- struct{}{}
	defer func() { <-p.starting }()
	began := time.Now()
	*r = rack{tools: p.tools, layout: l}
	r.start(t)
	t.Logf("started a rack in %s within %.0f s", r.Dir, time.Since(began).Seconds())
}
