package releases

import (
	"strings"
	"testing"

	"slipway/internal/upstream"
)

func TestARackForDevelopmentDefaultsToWhatItHolds(t *testing.T) {
	for held, want := range map[string]string{
		"": "", "redis:7 own/postgres:15 postgres:latest": "", "postgres:latest postgres:15.14 postgres:15 redis:70": "15",
		"postgres:15 postgres:16": "16", "postgres:15 postgres:18 postgres:19": "",
	} {
		if got := heldTag(strings.Fields(held), "postgres"); got != want {
			t.Errorf("with %q, the tag is %q, want %q", held, got, want)
		}
	}
}

func TestAPoolerBehindAMirrorWaitsForAPushedImage(t *testing.T) {
	former, current := upstream.FirstDefault(upstream.Pooler), upstream.DefaultImage(upstream.Pooler)
	if canUpdatePooler(former, nil, true) || !canUpdatePooler(former, []string{current}, true) {
		t.Error("only a pushed image may update a pooler behind a mirror")
	}
}
