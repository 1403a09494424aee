package state

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"slipway/api"
)

// TestEventGroupsAreRanked compares the ranking with a sorted list, while parts grow, shrink and vanish.
func TestEventGroupsAreRanked(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	var names []groupName // sorted
	for _, app := range []string{"", "a", "a-b", "b"} {
		names = append(names, groupName{app, "app.created"}, groupName{app, "app.locked"})
	}
	var s eventGroup
	counts := map[groupName]int{}
	for step := range 10_000 {
		if name := names[random.IntN(len(names))]; random.IntN(5) < 2 {
			s.grow(name)
			counts[name]++
		} else if counts[name] > 0 {
			s.shrink(s.parts[name])
			counts[name]--
		}
		want := slices.DeleteFunc(slices.Clone(names), func(n groupName) bool { return counts[n] == 0 })
		slices.SortStableFunc(want, func(a, b groupName) int { return counts[b] - counts[a] })
		if len(s.parts) != len(want) || len(s.ranked) != len(want) {
			t.Fatalf("step %d: %d parts, %d of them ranked, for %v", step, len(s.parts), len(s.ranked), counts)
		}
		if len(want) > 1 && (s.largest().name != want[0] || s.second().name != want[1]) {
			t.Fatalf("step %d: %v and %v lead, among %v", step, s.largest().name, s.second().name, counts)
		}
	}
}

// TestEventsOfARevertedEntry: commands that are applied again, because a later one was rejected, count once. Otherwise
// a replica would later displace other events than one that began with a snapshot.
func TestEventsOfARevertedEntry(t *testing.T) {
	s := newStory(t, formatApart)
	s.create("ann", "shop")
	s.do("ann", CreateBuild{Build: api.Build{ID: "B1", App: "shop"}})
	note := NoteSession{App: "shop", Object: "p1", What: "terminal in web"}
	tx := s.tx
	s.ApplyAll(s.View().Index()+1, []Entry{
		{At: s.now, Actor: "ann", Command: note},
		{At: s.now, Actor: "ann", Command: EndBuild{
			Build: "B1", Release: &api.Release{ID: "R9", App: "shop"},
			Deployment: &api.Deployment{ID: "D1", App: "shop", Release: "missing"},
		}},
	})
	if s.tx == tx+1 {
		t.Fatal("the commands were applied only once")
	}
	replica := &story{s.State, t, s.now}
	replica.restart()
	for range EventsKept - 1 {
		s.do("ann", note)
		replica.do("ann", note)
	}
	if !bytes.Equal(bytesOf(t, s.State), bytesOf(t, replica.State)) {
		t.Error("the replicas differ")
	}
}

// BenchmarkFullAuditLog measures a change whose event displaces another, in racks of several sizes.
func BenchmarkFullAuditLog(b *testing.B) {
	for _, apps := range []int{20, 5000} {
		b.Run(fmt.Sprint(apps, " apps"), func(b *testing.B) {
			s := New()
			apply := func(cmd Command) { s.Apply(s.View().Index()+1, Entry{Actor: "ann", Command: cmd}) }
			apply(RaiseFormat{To: formatApart})
			var notes []Command
			for i := range apps {
				name := api.AppName(fmt.Sprint("app", i))
				apply(CreateApp{App: api.App{Name: name}})
				notes = append(notes, NoteSession{App: name, Object: "p1", What: "terminal in web"})
			}
			for i := range eventsMax {
				apply(notes[i%apps])
			}
			for i := 0; b.Loop(); i++ {
				apply(notes[i%apps])
			}
		})
	}
}
