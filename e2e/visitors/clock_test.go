package visitors

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"slipway/e2e/programs"
)

// wrongClock returns a case in which the clock of a machine jumps, and is corrected after more than a lease's length.
// Only the rack's own programs see the jump.
func wrongClock(name string, offset time.Duration, of role) faultCase {
	return faultCase{
		name: fmt.Sprintf("clock-%s-%s", name, of), slow: true, terms: terms{harmless: true},
		before: (*scene).makeClocksSettable,
		fault: func(s *scene) {
			m := s.victim(of)
			s.seen.wrongServerClock = m.server != nil
			s.check(s.setClock(m, offset))
			s.blame(func() error { return s.setClock(m, 0) }, m)
			if m.agent != nil {
				s.expect(patience, s.showsTime(m, offset))
			}
			s.wait(75 * time.Second)
			s.repair()
			s.wait(2 * calm)
			s.expectWork()
		},
	}
}

func (r *rack) clockDir(m *machine) string { return filepath.Join(r.Dir, "clocks", m.Name()) }

// makeClocksSettable restarts all programs from a build with testdata/wrongclock, unless that has been done.
func (s *scene) makeClocksSettable() {
	built := filepath.Join(s.Dir, "clocks")
	if err := os.Mkdir(built, 0o755); errors.Is(err, os.ErrExist) {
		return
	}
	programs.WithWrongClock(s.T, built, "slipway/cmd/slipbox")
	for _, m := range s.machines {
		dir := s.clockDir(m)
		s.check(os.Mkdir(dir, 0o755))
		for _, program := range []string{"slipwayd", "sliplog", "slipbox"} {
			s.check(os.Link(filepath.Join(built, program), filepath.Join(dir, program)))
		}
		s.check(s.setClock(m, 0))
		for _, p := range m.parts() {
			s.restartFrom(p, dir)
		}
	}
}

func (r *rack) setClock(m *machine, offset time.Duration) error {
	return programs.SetClock(r.clockDir(m), offset)
}

// showsTime returns the condition that the router of a machine dates its answers with an offset.
func (s *scene) showsTime(m *machine, offset time.Duration) func() error {
	c := s.browser("tcp", m.at(rackPort))
	return func() error {
		answer, err := c.Get("http://" + m.Addr().String() + "/slipway/health")
		if err != nil {
			return err
		}
		defer answer.Body.Close()
		date, _ := http.ParseTime(answer.Header.Get("Date")) // a zero time fails the check
		return unless((time.Until(date)-offset).Abs() < time.Minute, "the clock of %s shows %s", m.Name(), date)
	}
}
