package state

import (
	"iter"
	"time"

	"slipway/api"
	"slipway/raftstore/state/table"
)

// Outcome is the result of a write with a request ID.
type Outcome struct {
	At    time.Time  `json:"at"`
	Err   *api.Error `json:"err,omitempty"`
	Value string     `json:"value,omitempty"`
}

// Requests iterates over the remembered request IDs and when they were applied.
func (v *View) Requests() iter.Seq2[api.RequestID, time.Time] {
	return func(yield func(api.RequestID, time.Time) bool) {
		for k, o := range table.All(v.requests, "") {
			if !yield(api.RequestID(k), o.At) {
				return
			}
		}
	}
}

// Outcome returns the result of a write with a request ID.
func (v *View) Outcome(id api.RequestID) (*Outcome, bool) { return table.Get(v.requests, string(id)) }

func (c *change) saveOutcome(id api.RequestID, o Outcome) {
	if o.Err != nil {
		stored := *o.Err
		stored.Message = c.storedMessage(o.Err)
		o.Err = &stored
	}
	if o.Err != nil && c.older().reasonsAreOmitted() {
		o.Err = &api.Error{Code: o.Err.Code, Message: o.Err.Message, Err: o.Err.Err}
	}
	put(c, &c.requests, string(id), &o)
}

func (c *change) eraseOutcome(id api.RequestID) { drop(c, &c.requests, string(id)) }
