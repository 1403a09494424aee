package visitors

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"time"

	"slipway/e2e/need"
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
	if runtime.GOARCH != "amd64" {
		s.T.Skip("testdata/wrongclock is written for amd64")
	}
	built := filepath.Join(s.Dir, "clocks")
	if err := os.Mkdir(built, 0o755); errors.Is(err, os.ErrExist) {
		return
	}
	s.buildWithWrongClock(built)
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

func (s *scene) buildWithWrongClock(dir string) {
	source := filepath.Join(dir, "clock.go")
	s.check(os.WriteFile(source, []byte(`package main; import _ "slipway/e2e/visitors/testdata/wrongclock"`), 0o644))
	overlay := filepath.Join(dir, "overlay.json")
	added := filepath.Join(need.Repository(s.T), "cmd/slipwayd/wrong_clock.go")
	s.check(os.WriteFile(overlay, fmt.Appendf(nil, `{"Replace": {%q: %q}}`, added, source), 0o644))
	// With another version, agents restart their routers too.
	s.check(programs.Build(dir, "-overlay", overlay, "-ldflags=-s -checklinkname=0 -X main.version=wrong-clock",
		"slipway/cmd/slipwayd", "slipway/cmd/sliplog", "slipway/cmd/slipbox"))
}

// setClock writes the offset in place, because the programs have mapped the file.
func (r *rack) setClock(m *machine, offset time.Duration) error {
	file, err := os.OpenFile(filepath.Join(r.clockDir(m), "clock-offset"), os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	return errors.Join(binary.Write(file, binary.LittleEndian, int64(offset.Seconds())), file.Close())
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
