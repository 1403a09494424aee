package upstream

import (
	"slices"
	"testing"
)

// TestReleasedVersionsStayListed: a live app whose row changed would get another version at its next deployment.
func TestReleasedVersionsStayListed(t *testing.T) {
	want := Versions{
		Date: "2026-12", Node: "24", Python: "3.13", Ruby: "3.4", SiteRuby: "3.3", PHP: "8.4", Go: "1", Java: "21",
		Elixir: "1.18", DotNet: "8.0", Debian: "bookworm", PNPM: "10", PGVector: "17",
	}
	if got := VersionsOf(""); got != want {
		t.Errorf("the apps of version 0.6 get %+v", got)
	}
	for _, v := range defaultVersions {
		if got := VersionsOf(v.Date); got != v {
			t.Errorf("the apps of %s get the versions of %s", v.Date, got.Date)
		}
	}
	if got := VersionsOf("2999-01"); got != CurrentVersions() {
		t.Errorf("the apps of a later Slipway get the versions of %s", got.Date)
	}
}

func TestEachReasonHasItsDefault(t *testing.T) {
	for _, r := range reasons {
		if !slices.ContainsFunc(Defaults(), func(d Default) bool { return d.Reason == r }) {
			t.Errorf("%s is no default; remove its reason", r.Default)
		}
	}
}
