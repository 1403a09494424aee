package outliers

import (
	"cmp"
	"math"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strconv"
	"testing"
	"time"

	"slipway/api"
)

// world is one router in virtual time. Requests arrive at random, and go to the least busy copy that is admitted.
type world struct {
	Detector
	random  *rand.Rand
	now     time.Time
	copies  []api.ProcessID
	load    map[api.ProcessID]int
	pending []Result // sorted by their end
	work    time.Duration
	users   int
	ejected int // how often a copy was ejected
}

// newWorld returns a world whose copies are called "0", "1" and so on.
func newWorld(seed uint64, copies int) *world {
	w := &world{random: rand.New(rand.NewPCG(seed, 1)), now: time.Unix(1e9, 0), load: map[api.ProcessID]int{}}
	w.work = []time.Duration{300 * time.Millisecond, time.Millisecond}[seed%2]
	for i := range copies {
		w.copies = append(w.copies, api.ProcessID(strconv.Itoa(i)))
	}
	w.users = 200
	w.SetCopies(w.copies)
	return w
}

// seeds runs a test in many worlds.
func seeds(t *testing.T, count, copies int, test func(*world)) {
	t.Helper()
	for seed := range uint64(count) {
		w := newWorld(seed, copies)
		test(w)
		if t.Failed() {
			t.Fatalf("with seed %d and %d copies", seed, copies)
		}
	}
}

func user(n int) netip.Addr { return netip.MustParseAddr(address(0, n)) }

func (w *world) pick() api.ProcessID {
	ids := slices.Clone(w.copies)
	w.random.Shuffle(len(ids), func(i, j int) { ids[i], ids[j] = ids[j], ids[i] })
	slices.SortStableFunc(ids, func(a, b api.ProcessID) int { return cmp.Compare(w.load[a], w.load[b]) })
	if w.Admit(ids[0], w.now) {
		return ids[0]
	}
	for _, id := range ids[1:] {
		if !w.Ejected(id) && !w.Yields(id) {
			return id
		}
	}
	return slices.DeleteFunc(ids, w.Ejected)[0]
}

// run sends requests, and returns their error rate. app decides how each ends. By default, a failure takes no time.
func (w *world) run(perSecond float64, seconds time.Duration, app func(*Result)) float64 {
	var all tally
	for end := w.now.Add(seconds * time.Second); w.now.Before(end); {
		w.now = w.now.Add(time.Duration(w.random.ExpFloat64() / perSecond * float64(time.Second)))
		w.finish()
		r := Result{Process: w.pick(), Began: w.now, Ended: w.now, Client: user(w.random.IntN(w.users))}
		app(&r)
		if !r.Failed {
			r.Ended = r.Ended.Add(w.work)
		}
		all.count(r.Failed)
		w.begin(r)
	}
	return all.rate()
}

func (w *world) begin(r Result) {
	w.load[r.Process]++
	at, _ := slices.BinarySearchFunc(w.pending, r, func(a, b Result) int { return a.Ended.Compare(b.Ended) })
	w.pending = slices.Insert(w.pending, at, r)
}

func (w *world) finish() {
	for len(w.pending) > 0 && w.pending[0].Ended.Before(w.now) {
		r := w.pending[0]
		w.pending = w.pending[1:]
		w.load[r.Process]--
		if (r.Failed || !w.Idle()) && slices.Contains(w.Record(r), Change{r.Process, true}) {
			w.ejected++
		}
	}
}

func failing(ids ...api.ProcessID) func(*Result) {
	return func(r *Result) { r.Failed = slices.Contains(ids, r.Process) }
}

func TestABadCopyIsAvoidedUntilItRecovers(t *testing.T) {
	for _, c := range []struct{ copies, routers, perSecond int }{{4, 1, 30}, {4, 3, 30}, {2, 1, 30}, {20, 1, 100}} {
		var rates []float64
		seeds(t, 20*c.routers, c.copies, func(w *world) {
			share := float64(c.perSecond / c.routers)
			w.run(share, 5, failing("0"))
			rates = append(rates, w.run(share, 25, failing("0")))
			w.run(share, 35, failing())
			if !w.Idle() || w.ejected != 1 {
				t.Errorf("after the recovery: idle %t, %d ejections", w.Idle(), w.ejected)
			}
		})
		for rack := range slices.Chunk(rates, c.routers) {
			mean := 0.0
			for _, rate := range rack {
				mean += rate / float64(c.routers)
			}
			if mean >= 0.01 {
				t.Errorf("%+v: the routers have error rates of %.3f", c, rack)
			}
		}
	}
}

func TestOtherKindsOfBadCopies(t *testing.T) {
	for name, app := range map[string]func(*world, *Result){
		"fails a third":  func(w *world, r *Result) { r.Failed = r.Process == "0" && w.random.IntN(3) == 0 },
		"noisy siblings": func(w *world, r *Result) { r.Failed = r.Process == "0" || w.random.IntN(10) == 0 },
		"siblings hold WebSockets": func(w *world, r *Result) {
			w.load["0"] = -100
			r.Failed = r.Process == "0"
		},
		"hangs": func(_ *world, r *Result) {
			r.Failed = r.Process == "0"
			if r.Failed {
				r.Ended = r.Ended.Add(2 * time.Second)
			}
		},
		"fails for many sticky clients": func(w *world, r *Result) {
			r.Failed = r.Process == "0"
			r.Client = user(w.random.IntN(30))
			r.Session = true
		},
	} {
		seeds(t, 20, 4, func(w *world) {
			w.run(30, 15, func(r *Result) { app(w, r) })
			if !w.Ejected("0") || w.ejected != 1 {
				t.Errorf("%s: ejected %t, %d ejections", name, w.Ejected("0"), w.ejected)
			}
		})
	}
}

func TestABadCopyBesideSlowSiblings(t *testing.T) {
	seeds(t, 4, 4, func(w *world) {
		w.work = 10 * time.Second
		w.run(100, 11, failing())
		w.run(100, 14, failing("0"))
		if !w.Ejected("0") {
			t.Error("the copy is not ejected")
		}
	})
}

func TestCopiesThatFailAlikeStay(t *testing.T) {
	for name, app := range map[string]func(*world, *Result){
		"all fail":                    func(_ *world, r *Result) { r.Failed = true },
		"a few fail":                  func(w *world, r *Result) { r.Failed = w.random.IntN(30) == 0 },
		"a third fail":                func(w *world, r *Result) { r.Failed = w.random.IntN(3) == 0 },
		"the database comes and goes": func(w *world, r *Result) { r.Failed = w.now.Unix()%10 > 6 },
		"a broken route happens to reach one copy": func(w *world, r *Result) {
			r.Failed = r.Process == "0" && w.random.IntN(2) == 0
			if r.Failed {
				r.Pattern = "POST /checkout"
			}
		},
		"one sticky client": func(w *world, r *Result) {
			r.Failed = w.random.IntN(2) == 0
			if r.Failed {
				r.Process = "0"
				r.Client = user(0)
			}
			r.Session = true
		},
	} {
		for _, copies := range []int{2, 4} {
			seeds(t, 6, copies, func(w *world) {
				w.run(30, 200, func(r *Result) { app(w, r) })
				if w.ejected > 0 {
					t.Errorf("%s: %d ejections", name, w.ejected)
				}
			})
		}
	}
}

// Behind a proxy that the router does not trust, all requests seem to come from one client.
func TestOneAddressEjectsNothing(t *testing.T) {
	seeds(t, 10, 4, func(w *world) {
		w.users = 1
		if rate := w.run(30, 60, failing("0")); w.ejected > 0 || rate > 0.51 {
			t.Errorf("%d ejections, error rate %.2f", w.ejected, rate)
		}
	})
}

func TestTenClientsAreEnough(t *testing.T) {
	seeds(t, 10, 4, func(w *world) {
		w.users = 10
		w.run(30, 10, failing("0"))
		if !w.Ejected("0") {
			t.Error("the copy is not ejected")
		}
	})
}

func TestOnlyItsOwnFailureMovesASession(t *testing.T) {
	seeds(t, 2, 2, func(w *world) {
		before := w.now
		w.run(30, 5, failing("0"))
		w.Record(Result{Process: "0", Client: user(1), Session: true, Began: w.now, Ended: w.now, Failed: true})
		w.Record(Result{Process: "0", Client: user(2), Session: true, Began: before, Ended: w.now, Failed: true})
		for range probesToPass {
			w.Record(Result{Process: "0", Client: user(3), Session: true, Began: w.now, Ended: w.now})
		}
		for n, stays := range []bool{true, false, true, true} {
			if !w.Ejected("0") || w.AdmitSession("0", user(n)) != stays {
				t.Errorf("user %d: the session should stay: %t; ejected: %t", n, stays, w.Ejected("0"))
			}
		}
	})
}

func TestAtMostHalfAreEjected(t *testing.T) {
	seeds(t, 10, 4, func(w *world) {
		w.run(30, 10, failing("0", "1"))
		if !w.Ejected("0") || !w.Ejected("1") {
			t.Error("two bad copies of four are not both ejected")
		}
		w.run(30, 4, failing("0", "1", "2"))
		if len(w.ejections) != 2 {
			t.Errorf("%d of four copies are ejected", len(w.ejections))
		}
		w.SetCopies(w.copies[:2])
		if len(w.ejections) != 1 {
			t.Errorf("%d of two copies are ejected", len(w.ejections))
		}
	})
}

func TestAnOutageEndsEjections(t *testing.T) {
	seeds(t, 10, 4, func(w *world) {
		w.run(30, 5, failing("0"))
		w.run(30, 20, failing(w.copies...))
		if w.ejected != 1 || w.Ejected("0") {
			t.Errorf("ejected %t, %d ejections", w.Ejected("0"), w.ejected)
		}
	})
}

// One copy of two cannot carry the load alone. The other returns if it serves most of its requests.
func TestOverloadBringsAUsefulCopyBack(t *testing.T) {
	for _, errorRate := range []float64{0.2, 1} {
		seeds(t, 10, 2, func(w *world) {
			w.run(100, 14, func(r *Result) {
				r.Failed = r.Process == "0" && w.random.Float64() < errorRate
				if w.Ejected("0") && w.random.IntN(3) > 0 {
					w.RecordShed(w.now)
				}
			})
			if w.ejected != 1 || w.Ejected("0") != (errorRate == 1) {
				t.Errorf("error rate %v: ejected %t, %d ejections", errorRate, w.Ejected("0"), w.ejected)
			}
		})
	}
}

func TestChance(t *testing.T) {
	if got := chance(tally{5, 5}, tally{5, 0}); math.Abs(got-1.0/252) > 1e-12 {
		t.Errorf("got %v, want 1/252", got)
	}
}
