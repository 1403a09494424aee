package requests

import (
	"testing"
	"time"

	"slipway/api"
)

func TestP95IgnoresShedRequests(t *testing.T) {
	var c Counts
	for range 90 {
		c.Observe(OK, time.Millisecond)
	}
	for range 10 {
		c.Observe(OK, 1900*time.Millisecond)
	}
	for range 1000 {
		c.Observe(Shed, 0)
	}
	if got := c.P95(); got != 1.75 || c.Total() != 1100 {
		t.Errorf("p95 is %v s of %d requests", got, c.Total())
	}
}

func FuzzParseEvent(f *testing.F) {
	want := Event{Kind: KindFailed, Route: "GET /orders/:id", Status: 504, By: ByRouter, Seconds: 1.5}
	if got, ok := ParseEvent(&api.LogLine{Process: "router-a", Text: string(want.Line())}); !ok || got != want {
		f.Fatalf("got %+v, want %+v", got, want)
	}
	f.Add(string(want.Line()))
	f.Fuzz(func(t *testing.T, text string) {
		if _, ok := ParseEvent(&api.LogLine{Process: "pabcdefghij", Text: text}); ok {
			t.Error("an app's line is taken for the router's")
		}
		if e, ok := ParseEvent(&api.LogLine{Process: "router-a", Text: text}); ok {
			if again, ok := ParseEvent(&api.LogLine{Process: "router-a", Text: string(e.Line())}); !ok || again.Route != e.Route {
				t.Errorf("%+v is read back as %+v", e, again)
			}
		}
	})
}
