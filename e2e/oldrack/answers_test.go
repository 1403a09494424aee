package oldrack

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestLossesAreFound(t *testing.T) {
	parse := func(text string) (a Answers) {
		if err := json.Unmarshal([]byte(text), &a); err != nil {
			t.Fatal(err)
		}
		return a
	}
	was := parse(`{"apps": [{"name": "shop", "locked": true, "team": ""}]}`)
	for now, want := range map[string]string{
		`{"apps": [{"name": "shop", "locked": true, "team": "new"}], "more": 1}`: "",

		`{"apps": [{"name": "blog", "locked": true}]}`: "/apps/0/name is blog, and was shop",
		`{"apps": [{"name": "shop"}]}`:                 "/apps/0/locked is <nil>, and was true",
		`{"apps": []}`:                                 "/apps has 0 elements, and had 1",
		`{}`:                                           "/apps has 0 elements, and had 1",
	} {
		if got := strings.Join(was.Lost(parse(now)), "\n"); got != want {
			t.Errorf("%s: %q, want %q", now, got, want)
		}
	}
}
