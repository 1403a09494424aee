package commands

import (
	"slices"
	"strings"
	"testing"
)

var none, next = strings.Repeat("0", 40), strings.Repeat("a", 40)

func packets(lines ...string) string {
	var b strings.Builder
	_ = writePackets(&b, lines) // a builder takes everything
	return b.String()
}

func TestReadUpdates(t *testing.T) {
	push := packets("shallow "+next, none+" "+next+" refs/heads/fix/login\x00 report-status", none+" "+next+" refs/tags/v1")
	got, err := readUpdates(strings.NewReader(push + "PACK"))
	if want := []refUpdate{{next, "refs/heads/fix/login"}, {next, "refs/tags/v1"}}; err != nil || !slices.Equal(got, want) {
		t.Errorf("%v, %v", got, err)
	}
	for _, bad := range []string{"", "hello", "0003", push[:60], packets("hello"), packets(none + " --all refs/heads/main")} {
		if got, err := readUpdates(strings.NewReader(bad)); err == nil {
			t.Errorf("%q is read as %v", bad, got)
		}
	}
}

// FuzzReadUpdates: whatever arrives, git is run only with the ID of an object.
func FuzzReadUpdates(f *testing.F) {
	f.Add(packets(none + " " + next + " refs/heads/main\x00 atomic"))
	f.Add("ffff")
	f.Fuzz(func(t *testing.T, in string) {
		all, _ := readUpdates(strings.NewReader(in)) // errors are fine
		for _, u := range all {
			if len(u.to) < 40 || strings.Trim(u.to, "0123456789abcdef") != "" || !strings.HasPrefix(u.ref, "refs/") {
				t.Errorf("%q is read as %v", in, u)
			}
		}
	})
}

// FuzzTarget: a remote gives back the target that it was written with, whatever its names contain.
func FuzzTarget(f *testing.F) {
	f.Add("fix/it's", "a b/ git serve &x", "pro'd")
	f.Fuzz(func(t *testing.T, branch, dir, rack string) {
		want := gitTarget{app: "shop", branch: branch, dir: dir, rack: rack}
		if got, _ := targetIn("'/my git serve /slipway'" + serveWords + quote(want.word())); got != want {
			t.Errorf("%+v is read as %+v", want, got)
		}
	})
}
