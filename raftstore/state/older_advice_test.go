package state

import (
	"testing"

	"slipway/api"
)

// The stored texts are those of version 0.6.0.
func TestAdviceIsStoredAsItsFormatHasIt(t *testing.T) {
	for listed, older := range map[string]string{
		"see: slipway rack teams info a":                    "see: slipway teams info a",
		"wait for that: slipway apps operations watch O1":   "wait for that: slipway operations watch O1",
		"see: slipway pipeline proposals -a shop":           "see: slipway proposals -a shop",
		"slipway git previews disable -a shop":              "slipway previews disable -a shop",
		"slipway ps cp; or slipway builds create -a shop":   "slipway cp; or slipway build -a shop",
		"slipway rollback R1 -a shop":                       "slipway releases rollback R1 -a shop",
		"slipway backups -a shop":                           "slipway resources backups -a shop",
		"slipway backups list -a shop":                      "slipway apps backups shop",
		"slipway backups list web -a shop":                  "slipway volumes backups -a shop",
		"slipway backups create db -a shop":                 "slipway resources backup db -a shop",
		"slipway backups restore db -a shop":                "slipway resources restore db -a shop",
		"slipway backups remove K1 -a shop":                 "slipway apps backups delete K1 -a shop",
		"slipway backups undo db --generation 2 -a shop":    "slipway volumes revert db --generation 2 -a shop",
		"slipway rack upgrade --finish; slipway ps stop p1": "slipway rack upgrade --finish; slipway ps stop p1",
	} {
		for format, want := range map[uint32]string{FormatV06: older, FormatV06 + 1: listed} {
			c := &change{}
			c.format = format
			if got := c.storedMessage(&api.Error{Message: listed}); got != want {
				t.Errorf("format %d stores %q, want %q", format, got, want)
			}
		}
	}
}

func TestAnOutcomeHasTheAdviceOfItsFormat(t *testing.T) {
	s := New()
	s.view.format = FormatV06
	r := s.Apply(1, Entry{Request: "once", Command: RemoveLogDrain{Name: "papers"}})
	stored, known := s.View().Outcome("once")
	if r.Err == nil || !known {
		t.Fatalf("the command was applied, or its outcome was not stored: %+v", r)
	}
	if want := api.NotFoundSee("drain", "papers", nil, "slipway rack drains"); r.Err.Message != want.Message {
		t.Errorf("the caller gets %q, want %q", r.Err.Message, want.Message)
	}
	if want := api.NotFoundSee("drain", "papers", nil, "slipway drains"); stored.Err.Message != want.Message {
		t.Errorf("the state has %q, want %q", stored.Err.Message, want.Message)
	}
}
