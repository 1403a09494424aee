package state

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"slipway/api"
)

var now = time.Unix(1_000_000, 0)

func pass(id string, link bool, age, left time.Duration) *Pass {
	return &Pass{ID: id, Token: "ann", Link: link, Created: now.Add(-age), Expires: now.Add(left)}
}

// TestALinkWorksOnce: only a link of the same token that is still valid opens a pass, and it is gone then.
func TestALinkWorksOnce(t *testing.T) {
	bobs := pass("bobs", true, 0, time.Minute)
	bobs.Token = "bob"
	all := []*Pass{pass("link", true, 0, time.Minute), pass("old", true, time.Hour, 0), pass("pass", false, 0, time.Hour),
		bobs}
	c, err := OpenPass{Pass: *pass("new", false, 0, time.Hour), Link: "link"}.Apply(now, all)
	if err != nil || c.Put.ID != "new" || c.Token != "ann" || !slices.Equal(c.Drop, []string{"link", "old"}) {
		t.Errorf("%+v: %v", c, err)
	}
	for _, link := range []string{"old", "pass", "bobs", "unknown"} {
		if _, err := (OpenPass{Pass: *pass("new", false, 0, time.Hour), Link: link}).Apply(now, all); err == nil ||
			err.Code != api.CodeDenied {
			t.Errorf("%s opens a pass: %v", link, err)
		}
	}
}

// TestTheOldestPassesEnd: nobody can fill the state with passes.
func TestTheOldestPassesEnd(t *testing.T) {
	var all []*Pass
	for i := range passesMax {
		all = append(all, pass(fmt.Sprint(i), false, time.Duration(i)*time.Minute, time.Hour))
	}
	c, err := OpenPass{Pass: *pass("new", false, 0, time.Hour)}.Apply(now, all)
	if err != nil || !slices.Equal(c.Drop, []string{fmt.Sprint(passesMax - 1)}) {
		t.Errorf("%+v: %v", c, err)
	}
}
