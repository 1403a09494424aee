package releases

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/rogpeppe/go-internal/diff"

	"slipway/api"
	"slipway/api/pb"
)

// The kinds of change in a diff.
const (
	changeAdd    = "add"
	changeChange = "change"
	changeRemove = "remove"
)

// DiffValues lists what differs between two maps: first added, then changed, then removed values, each sorted by name.
func DiffValues(from, to map[string]string, reveal bool) []api.ValueDiff {
	all := maps.Clone(from)
	if all == nil {
		all = map[string]string{}
	}
	maps.Copy(all, to)
	byChange := map[string][]api.ValueDiff{}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		before, was := from[name]
		after, is := to[name]
		d := api.ValueDiff{Name: name, Change: changeChange}
		switch {
		case !was:
			d.Change = changeAdd
		case !is:
			d.Change = changeRemove
		case before == after:
			continue
		}
		if reveal {
			d.From, d.To = before, after
		}
		byChange[d.Change] = append(byChange[d.Change], d)
	}
	return slices.Concat([]api.ValueDiff{}, byChange[changeAdd], byChange[changeChange], byChange[changeRemove])
}

// DiffServices compares services field by field, in their JSON form.
func DiffServices(from, to []api.ServiceSpec) []api.ServiceDiff {
	before, after := fieldsByService(from), fieldsByService(to)
	out := []api.ServiceDiff{}
	for _, spec := range to {
		old, was := before[spec.Name]
		if !was {
			out = append(out, api.ServiceDiff{Service: spec.Name, Change: changeAdd})
			continue
		}
		fields := DiffValues(old, after[spec.Name], true)
		if len(fields) > 0 {
			out = append(out, api.ServiceDiff{Service: spec.Name, Change: changeChange, Fields: fields})
		}
	}
	for _, spec := range from {
		if _, is := after[spec.Name]; !is {
			out = append(out, api.ServiceDiff{Service: spec.Name, Change: changeRemove})
		}
	}
	return out
}

// fieldsByService flattens services to "scale.count" → "2".
func fieldsByService(specs []api.ServiceSpec) map[api.ServiceName]map[string]string {
	out := map[api.ServiceName]map[string]string{}
	for i := range specs {
		fields := map[string]string{}
		var tree map[string]json.RawMessage
		if err := json.Unmarshal(pb.Marshal(withoutHashes(specs[i])), &tree); err == nil {
			flatten("", tree, fields)
		}
		out[specs[i].Name] = fields
	}
	return out
}

// withoutHashes returns a service without the hashes of the passwords in variables, which would let a reader guess
// them. Their salt differs in every release anyway.
func withoutHashes(spec api.ServiceSpec) api.ServiceSpec {
	if spec.HTTP == nil {
		return spec
	}
	settings := *spec.HTTP
	settings.Logins, spec.HTTP = slices.Clone(settings.Logins), &settings
	for i := range settings.Logins {
		if l := &settings.Logins[i]; l.Variable != "" && l.Hash != "" {
			l.Hash = "${" + l.Variable + "}"
		}
	}
	return spec
}

func flatten(prefix string, tree map[string]json.RawMessage, into map[string]string) {
	for name, value := range tree {
		var deeper map[string]json.RawMessage
		if err := json.Unmarshal(value, &deeper); err == nil && deeper != nil {
			flatten(prefix+name+".", deeper, into)
			continue
		}
		into[prefix+name] = string(value)
	}
}

// DiffText returns a unified diff of two texts, without the names of files; "" when they are equal.
func DiffText(from, to string) string {
	text := string(diff.Diff("from", endLine(from), "to", endLine(to)))
	if at := strings.Index(text, "@@ "); at >= 0 {
		return text[at:]
	}
	return ""
}

// endLine ends the last line of a text, so that a missing line break is no difference.
func endLine(text string) []byte {
	if text == "" || strings.HasSuffix(text, "\n") {
		return []byte(text)
	}
	return []byte(text + "\n")
}
