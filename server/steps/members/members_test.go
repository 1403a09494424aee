package members

import (
	"strings"
	"testing"

	"slipway/api"
)

// rackOf makes servers a, b, c and so on: V is a voter that responds, v a silent one, and N has no vote yet.
func rackOf(layout string, lacks map[string]Lacks) Rack {
	r := Rack{Lacks: map[string]Lacks{}}
	for i, kind := range layout {
		s := api.Server{ID: string(rune('a' + i)), Voter: kind != 'N', Status: "silent"}
		if kind != 'v' {
			s.Status = "alive"
			r.Lacks[s.ID] = lacks[s.ID]
		}
		r.Servers = append(r.Servers, s)
	}
	return r
}

func TestWhoMayLeave(t *testing.T) {
	image, backup := Lacks{Images: []string{"shop@1"}}, Lacks{Backups: []string{"dump"}}
	unreported := rackOf("VV", nil)
	delete(unreported.Lacks, "b")
	for name, c := range map[string]struct {
		rack           Rack
		refusal        string // of server a
		despiteForcing bool
	}{
		"one of three":                   {rack: rackOf("VVV", nil)},
		"one of two":                     {rack: rackOf("VV", nil)},
		"the dead one":                   {rack: rackOf("vVV", nil)},
		"one of five with another dead":  {rack: rackOf("VVVVv", nil)},
		"the wrong one of three":         {rack: rackOf("VVv", nil), refusal: "no answer from c"},
		"one of five with two dead":      {rack: rackOf("VVVvv", nil), refusal: "no answer from d and e"},
		"a new server has no vote":       {rack: rackOf("VVvN", nil), refusal: "majority"},
		"the only voter":                 {rack: rackOf("VN", nil), refusal: "only one with a vote", despiteForcing: true},
		"its successor lacks an image":   {rack: rackOf("VV", map[string]Lacks{"b": image}), refusal: "only server a has 1 image;"},
		"the others complete each other": {rack: rackOf("VVV", map[string]Lacks{"b": image, "c": backup})},
		"both others lack a backup": {rack: rackOf("VVV", map[string]Lacks{"b": backup, "c": backup}),
			refusal: "has 1 backup file;"},
		"a silent server is no holder": {rack: rackOf("VVVv", map[string]Lacks{"b": image, "c": image}), refusal: "1 image"},
		"the file is lost already":     {rack: rackOf("VV", map[string]Lacks{"a": image, "b": image})},
		"a dead one may have the file": {rack: rackOf("vVV", map[string]Lacks{"b": image, "c": image}), refusal: "may have"},
		"nobody else has reported":     {rack: unreported, refusal: "no other server has reported"},
	} {
		err := c.rack.MayLeave("a", false)
		if (err == nil) != (c.refusal == "") || err != nil && !strings.Contains(err.Error(), c.refusal) {
			t.Errorf("%s: %v, want %q", name, err, c.refusal)
		}
		if err := c.rack.MayLeave("a", true); (err != nil) != c.despiteForcing {
			t.Errorf("%s, forced: %v", name, err)
		}
	}
}
