package members

import (
	"slices"
	"testing"
	"time"
)

func backups(names ...string) Lacks { return Lacks{Backups: names} }

func TestAFileIsLostOnlyIfEveryServerLacksIt(t *testing.T) {
	dump := backups("dump")
	var s Survey
	for _, round := range []struct {
		what string
		rack Rack
		lost bool
	}{
		{"one server has it", rackOf("VVV", map[string]Lacks{"a": dump, "b": dump}), false},
		{"that server is silent", rackOf("VVv", map[string]Lacks{"a": dump, "b": dump}), false},
		{"a server without a vote has it", rackOf("VVN", map[string]Lacks{"a": dump, "b": dump}), false},
		{"no server reports", rackOf("vv", nil), false},
		{"that server is removed", rackOf("VV", map[string]Lacks{"a": dump, "b": dump}), true},
		{"another falls silent", rackOf("Vv", map[string]Lacks{"a": dump}), true},
		{"the file returns", rackOf("VV", map[string]Lacks{"a": dump}), false},
	} {
		if s = s.Next(round.rack, time.Time{}); slices.Contains(s.Lost, "dump") != round.lost {
			t.Errorf("%s: lost are %v", round.what, s.Lost)
		}
	}
}

func TestABacklogAgesOnlyWhileNothingArrives(t *testing.T) {
	var s Survey
	for minute, round := range []struct {
		lacks Lacks
		since int // -1 if the server is not behind
	}{
		{backups("lost", "1", "2", "3"), 0},
		{backups("lost", "2", "3"), 1},
		{backups("lost", "2", "3", "new"), 1},
		{backups("lost", "2", "3", "newer"), 1},
		{backups("lost", "newest"), 4},
		{backups("lost"), -1},
	} {
		s = s.Next(rackOf("VV", map[string]Lacks{"a": backups("lost"), "b": round.lacks}), time.Unix(int64(60*minute), 0))
		since := -1
		if backlog, behind := s.Behind["b"]; behind {
			since = int(backlog.Since.Unix() / 60)
		}
		if _, behind := s.Behind["a"]; behind || since != round.since {
			t.Errorf("minute %d: %+v", minute, s.Behind)
		}
	}
}
