package containers

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"slipway/api"
)

// starter starts copies of a service with a volume, one after the other.
type starter struct {
	t      *testing.T
	engine *Engine
	a      *api.Assignment
	dir    string
}

func newStarter(t *testing.T, resource string) *starter {
	s := &starter{t: t, a: granted("pcopy", 0)}
	s.engine, _ = newEngine(t)
	s.a.Grant, s.a.Spec = nil, api.ServiceSpec{Resource: resource, Volumes: []api.Volume{{Name: "data", Path: "/data"}}}
	s.dir = s.engine.pathOf(s.a, s.a.Spec.Volumes[0])
	return s
}

// start creates and removes a container. used is what the servers know to have had data.
func (s *starter) start(used ...string) error {
	s.a.VolumeState = &api.VolumeState{Used: used}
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
