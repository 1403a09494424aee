package fleet

import (
	"bytes"
	"sync"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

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

// skimmer reads the beginning of documents.
type skimmer struct {
	doc     bytes.Buffer
	decoder jsontext.Decoder
}

var skimmers = sync.Pool{New: func() any { return new(skimmer) }}

// readAssignment reads an assignment; that of a copy only as far as it has to. Real agents read all of it, but each on
// processors of its own. Here, they would take an eighth of the processors from the servers that are measured.
func readAssignment(doc []byte) (p assignment, err error) {
	s := skimmers.Get().(*skimmer)
	defer skimmers.Put(s)
	s.doc = *bytes.NewBuffer(doc)
	s.decoder.Reset(&s.doc, jsontext.AllowDuplicateNames(true))
	if s.skim(&p) {
		return p, nil
	}
	err = json.Unmarshal(doc, &p)
	return p, err
}

// skim reads until it has all fields of a copy. It returns false for another document.
func (s *skimmer) skim(p *assignment) bool {
	if _, err := s.decoder.ReadToken(); err != nil {
		return false
	}
	for missing := 6; missing > 0; missing-- {
		name, err := s.decoder.ReadValue()
		if err != nil {
			return false
		}
		switch string(name) {
		case `"process"`:
			err = json.UnmarshalDecode(&s.decoder, &p.Process)
		case `"app"`:
			err = json.UnmarshalDecode(&s.decoder, &p.App)
		case `"service"`:
			err = json.UnmarshalDecode(&s.decoder, &p.Service)
		case `"kind"`:
			err = json.UnmarshalDecode(&s.decoder, &p.Kind)
		case `"desired"`:
			err = json.UnmarshalDecode(&s.decoder, &p.Desired)
		case `"slot"`:
			err = json.UnmarshalDecode(&s.decoder, &p.Slot)
		default:
			missing++
			err = s.decoder.SkipValue()
		}
		if err != nil {
			return false
		}
	}
	return p.Kind == api.KindService
}
