package releases

import (
	"fmt"
	"slices"
	"testing"

	"slipway/api"
	"slipway/manifest"
	"slipway/server/secrets"
)

// TestAReleaseIsReadOnce: the manifest of a release is read only once, because it never changes and every list needs
// it.
func TestAReleaseIsReadOnce(t *testing.T) {
	s := New(Config{Secrets: secrets.New(nil)})
	r := &api.Release{ID: "R1", Manifest: "services: {web: {image: x, command: run it}}"}
	first, err := s.Summarize(r)
	if err != nil || first.Err != nil || first.Commands["web"] != "run it" {
		t.Fatalf("%+v, %v", first, err)
	}
	if again, err := s.Summarize(r); err != nil || again != first {
		t.Errorf("it was read again: %v", err)
	}
	for i := range 2 * summariesMax {
		s.summaries.keep(api.ReleaseID(fmt.Sprint(i)), first)
	}
	if n := len(s.summaries.all); n != summariesMax {
		t.Errorf("%d readings are kept, want %d", n, summariesMax)
	}
	if bad, err := s.Summarize(&api.Release{ID: "R2", Manifest: "services: {web: {environment: [NEEDED]}}"}); err != nil || bad.Err == nil {
		t.Errorf("a release that lacks a variable: %+v, %v", bad, err)
	}
}

// TestTheNotesOfAReleaseHaveAllWarnings: users of the Convox CLI and of git never run slipway apps validate.
func TestTheNotesOfAReleaseHaveAllWarnings(t *testing.T) {
	const text = `services: {web: {image: x, volumes: ["a:/a"], links: [job]}, job: {image: x, volumes: ["a:/a"], tags: {}}}`
	m, err := manifest.Load(text, manifest.Options{})
	if err != nil || len(m.Warnings) < 2 || len(m.Notes()) == 0 {
		t.Fatalf("%+v, %v", m, err)
	}
	mk := New(Config{Secrets: secrets.New(nil)})
	read, err := mk.Summarize(&api.Release{ID: "R1", Manifest: text, Services: m.Specs()})
	if err != nil {
		t.Fatal(err)
	}
	want := m.Notes()
	for _, w := range m.Warnings {
		want = append(want, w.String())
	}
	if !slices.Equal(read.Notes, want) {
		t.Errorf("the notes are %q, want %q", read.Notes, want)
	}
}
