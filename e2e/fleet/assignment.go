package fleet

import (
	"bytes"
	"encoding/json"
	"strconv"

	"slipway/api"
)

// assignment has the fields of an assignment that are needed to simulate a process.
type assignment struct {
	Process api.ProcessID   `json:"process"`
	App     api.AppName     `json:"app"`
	Service api.ServiceName `json:"service"`
	Kind    api.Kind        `json:"kind"`
	Desired api.Desired     `json:"desired"`
	Slot    int             `json:"slot"`
	Build   *struct {
		Services []struct {
			Name api.ServiceName `json:"name"`
		} `json:"services"`
	} `json:"build"`
}

// readAssignment reads an assignment; that of a copy or a task only as far as it has to. Real agents read all of it,
// but each on processors of its own. Here, they would take an eighth of the processors from the measured servers.
func readAssignment(doc []byte) (p assignment, err error) {
	if p, ok := skim(doc); ok {
		return p, nil
	}
	var whole assignment
	err = json.Unmarshal(doc, &whole)
	return whole, err
}

// skim reads the beginning of the assignment of a copy or a task, in the order in which the leader writes it. It
// returns false for any other document.
func skim(doc []byte) (p assignment, ok bool) {
	ok = true
	// next returns what follows a text, up to the byte end.
	next := func(text string, end byte) []byte {
		_, doc, _ = bytes.Cut(doc, []byte(text))
		n := bytes.IndexByte(doc, end)
		ok = ok && n >= 0
		return doc[:max(n, 0)]
	}
	p.Process = api.ProcessID(next(`{"process":"`, '"'))
	slot, badSlot := strconv.Atoi(string(next(`","slot":`, ',')))
	badDesired := p.Desired.UnmarshalText(next(`,"desired":"`, '"'))
	p.Slot, p.App = slot, api.AppName(next(`},"app":"`, '"'))
	p.Service = api.ServiceName(next(`","service":"`, '"'))
	p.Kind = api.Kind(next(`","kind":"`, '"'))
	return p, ok && badSlot == nil && badDesired == nil && (p.Kind == api.KindService || p.Kind == api.KindTask)
}
