package containers

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/need"
)

// starter starts copies of a service with a volume, one after the other.
type starter struct {
	t      *testing.T
	engine *Engine
	a      *api.Assignment
	dir    string
	since  time.Time
	first  string
}

func newStarter(t *testing.T, resource string) *starter {
	s := &starter{t: t, a: granted("pcopy", 0), first: "shop"}
	s.a.Kind = api.KindService
	s.engine, _ = newEngine(t)
	s.a.Grant, s.a.Spec = nil, api.ServiceSpec{Resource: resource, Volumes: []api.Volume{{Name: "data", Path: "/data"}}}
	s.dir = s.engine.pathOf(s.a, s.a.Spec.Volumes[0])
	return s
}

// start creates and removes a container. used is what the servers know to have had data.
func (s *starter) start(used ...string) error {
	s.a.VolumeState = &api.VolumeState{Used: used, Since: s.since, First: s.first}
	_, err := s.engine.Create(s.t.Context(), s.a)
	s.must(s.engine.Remove(s.t.Context(), s.a))
	return err
}

func (s *starter) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *starter) write() { s.must(os.WriteFile(filepath.Join(s.dir, "file"), nil, 0o600)) }

func (s *starter) hasFile() bool { return exists(filepath.Join(s.dir, "file")) }

func TestNothingStartsOnAVolumeThatIsGone(t *testing.T) {
	for name, c := range map[string]struct {
		resource, remove string
		starts           bool
	}{
		"a database without its directory": {"postgres", ".", false},
		"a database without its files":     {"postgres", "file", false},
		"an app without its directory":     {"", ".", false},
		"an app without files":             {"", "file", true},
	} {
		t.Run(name, func(t *testing.T) {
			s := newStarter(t, c.resource)
			s.must(s.start())
			s.write()
			s.must(s.engine.Ready(s.a))
			s.must(s.start("data"))
			s.must(os.RemoveAll(filepath.Join(s.dir, c.remove)))
			for range 2 { // the first attempt must not create it
				err := s.start("data")
				if c.starts != (err == nil) || err != nil && !strings.Contains(err.Error(), api.VolumeMissing) {
					t.Fatalf("the start: %v", err)
				}
			}
			s.must(s.start()) // it was given up
		})
	}
}

func TestADatabaseThatWritesNothingToItsVolumeStartsAgain(t *testing.T) {
	s := newStarter(t, "postgres")
	s.must(s.start())
	s.must(s.engine.Ready(s.a))
	s.must(s.start("data"))
}

// TestOnlyAnUnfinishedFirstStartIsRemoved: both the servers and the node must know that the database was never ready.
func TestOnlyAnUnfinishedFirstStartIsRemoved(t *testing.T) {
	for name, c := range map[string]struct {
		resource          string
		used              []string
		old, ready, stays bool
	}{
		"never ready":                   {resource: "postgres"},
		"the servers have forgotten it": {resource: "postgres", ready: true, stays: true},
		"the node has not noticed it":   {resource: "postgres", used: []string{"data"}, stays: true},
		"older than the records":        {resource: "postgres", old: true, stays: true},
		"no database":                   {stays: true},
	} {
		t.Run(name, func(t *testing.T) {
			s := newStarter(t, c.resource)
			if c.old {
				s.must(os.MkdirAll(s.dir, 0o755))
			} else {
				s.must(s.start())
			}
			s.write()
			if c.ready {
				s.must(s.engine.Ready(s.a))
			}
			s.must(s.start(c.used...))
			if s.hasFile() != c.stays {
				t.Errorf("the file is there: %v", s.hasFile())
			}
		})
	}
}

// TestAVolumeWithDataMayNotBeEmptyAgain: it may have been empty when a process was ready, as the one of a restore is at once.
func TestAVolumeWithDataMayNotBeEmptyAgain(t *testing.T) {
	for name, c := range map[string]struct {
		kind api.Kind
		then func(*starter)
	}{
		"a restore":               {api.KindRun, func(*starter) {}},
		"data at the next start":  {api.KindService, func(s *starter) { s.must(s.start("data")) }},
		"data when ready at last": {api.KindService, func(s *starter) { s.must(s.engine.Ready(s.a)) }},
	} {
		t.Run(name, func(t *testing.T) {
			s := newStarter(t, "postgres")
			s.a.Kind = c.kind
			s.must(s.start())
			s.must(s.engine.Ready(s.a))
			s.write()
			s.a.Kind = api.KindService
			c.then(s)
			s.must(os.Remove(filepath.Join(s.dir, "file")))
			s.refuses(s.start("data"), api.VolumeMissing)
		})
	}
}

func (s *starter) refuses(err error, words ...string) {
	s.t.Helper()
	for _, word := range words {
		if err == nil || !strings.Contains(err.Error(), word) {
			s.t.Errorf("want an error with %q, got %v", word, err)
		}
	}
}

// repair types the command that a refusal ends with.
func (s *starter) repair(refusal error) {
	s.t.Helper()
	_, command, ok := strings.Cut(fmt.Sprint(refusal), "run this on the node: ")
	if out, err := exec.Command("sh", "-c", command).CombinedOutput(); !ok || err != nil {
		s.t.Fatalf("%v: %v: %s", refusal, err, out)
	}
}

// on chooses the generation of the next starts, which has been in use since some hour; 0 for ever.
func (s *starter) on(directory string, hour int) *starter {
	s.a.Volumes, s.since = directory, time.Time{}
	if hour > 0 {
		s.since = time.Date(2026, 1, 1, hour, 0, 0, 0, time.UTC)
	}
	s.dir = s.engine.pathOf(s.a, s.a.Spec.Volumes[0])
	return s
}

// restored returns a database that has data in its first generation, and runs on a second one.
func restored(t *testing.T) (s *starter, first, second string) {
	s = newStarter(t, "postgres")
	s.must(s.start())
	s.write()
	s.must(s.engine.Ready(s.a))
	first = s.dir
	s.fill("shop@b")
	s.must(s.on("shop@b", 1).start("data"))
	return s, first, s.dir
}

// fill does what the process of a restore does.
func (s *starter) fill(directory string) {
	s.a.Kind = api.KindRun
	s.must(s.on(directory, 0).start())
	s.must(s.engine.Ready(s.a))
	s.write()
	s.a.Kind = api.KindService
}

// TestNothingStartsOnReplacedData: servers that were restored to an earlier state name a generation that is out of date.
func TestNothingStartsOnReplacedData(t *testing.T) {
	need.Time(t)
	t.Run("before the restore", func(t *testing.T) {
		s, first, second := restored(t)
		s.refuses(s.on("shop", 0).start("data"), first, second, "mv ")
		s.must(os.RemoveAll(filepath.Dir(first))) // a day later
		s.refuses(s.start("data"), second)
		s.repair(s.start("data"))
		s.must(s.start("data"))
	})
	t.Run("before two restores", func(t *testing.T) {
		s, first, _ := restored(t)
		s.fill("shop@c")
		s.must(s.on("shop@c", 2).start("data"))
		s.must(os.WriteFile(filepath.Join(s.dir, "newest"), nil, 0o600))
		s.repair(s.on("shop", 0).start("data"))
		s.must(s.start("data"))
		if !exists(filepath.Join(first, "newest")) || !exists(filepath.Join(first+".old", "file")) {
			t.Error("the repair has not put the newest data into use, and the old ones aside")
		}
	})
	t.Run("before there were records", func(t *testing.T) {
		s, _, second := restored(t)
		s.on("", 0).a.VolumeState = nil
		s.refuses(s.engine.expect(s.a), second)
	})
	t.Run("before a revert", func(t *testing.T) {
		s, first, _ := restored(t)
		s.must(s.on("shop", 2).start("data"))
		s.refuses(s.on("shop@b", 1).start("data"), first)
		s.must(s.on("shop@b", 3).start("data"))
	})
	t.Run("another restore", func(t *testing.T) {
		s, _, _ := restored(t)
		s.fill("shop@c")
		s.must(s.on("shop@b", 1).start("data")) // it has failed
		s.must(s.on("shop@c", 2).start("data"))
	})
	t.Run("another app with the name", func(t *testing.T) {
		s, _, _ := restored(t)
		s.first = "shop.7"
		s.must(s.on("shop.7", 0).start())
	})
}

// TestLiveDataAreNotPurged: servers that were restored to an earlier state take the generation in use for an old one.
func TestLiveDataAreNotPurged(t *testing.T) {
	purge := func(s *starter, directory api.AppName, hour int) {
		s.must(s.engine.Remove(t.Context(), &api.Assignment{
			Process: "q1", Kind: api.KindPurge, Purge: true, App: directory, Service: s.a.Service,
			VolumeState: &api.VolumeState{Since: time.Date(2026, 1, 1, hour, 0, 0, 0, time.UTC)},
		}))
	}
	s, first, second := restored(t)
	if purge(s, "shop@b", 0); !hasData(second) {
		t.Fatal("the result of a restore is deleted as unfinished")
	}
	s.must(s.on("shop", 2).start("data"))
	if purge(s, "shop", 0); !hasData(first) {
		t.Fatal("the result of a revert is deleted as replaced")
	}
	if purge(s, "shop@b", 1); exists(second) {
		t.Error("a generation that was really replaced stays")
	}
}

// TestMissingDataNameOtherGenerations: no list has those that the servers have forgotten.
func TestMissingDataNameOtherGenerations(t *testing.T) {
	s := newStarter(t, "postgres")
	s.fill("shop@b")
	other := s.dir
	s.refuses(s.on("shop", 0).start("data"), api.VolumeMissing, other)
}

func TestMarksAreNoVolumes(t *testing.T) {
	s := newStarter(t, "postgres")
	s.must(s.start())
	if list, err := s.engine.Volumes(t.Context(), "shop"); err != nil || len(list) != 1 {
		t.Errorf("%+v, %v", list, err)
	}
}
