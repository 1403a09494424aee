package build

import (
	"strings"
	"testing"

	"slipway/api"
)

func TestBasesAreBuiltFirst(t *testing.T) {
	// "ab:c" is one build for the services a and b, from the image of c. "" is an error.
	for given, want := range map[string]string{
		"b a": "ba", "a:b b:c c": "cba", "a:cd bc d:b": "bda", "a:b b:a": "", "ab:b": "", "a:x": "",
	} {
		var builds []*plan
		for word := range strings.FieldsSeq(given) {
			services, from, _ := strings.Cut(word, ":")
			p := &plan{bases: map[string]api.ServiceName{}}
			for _, name := range services {
				p.services = append(p.services, api.ServiceName(name))
			}
			for _, name := range from {
				p.bases[string(name)] = api.ServiceName(name)
			}
			builds = append(builds, p)
		}
		ordered, err := basesFirst(builds)
		var got strings.Builder
		for _, p := range ordered {
			got.WriteString(string(p.services[0]))
		}
		if got.String() != want || (err != nil) != (want == "") {
			t.Errorf("%s: got %q, %v, want %q", given, &got, err, want)
		}
	}
}
