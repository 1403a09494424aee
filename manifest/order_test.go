package manifest_test

import (
	"strings"
	"testing"

	"slipway/manifest"
)

func TestWrongDependenciesHaveTheirLine(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"services:\n  a:\n    dependsOn: [b]\n  b:\n    dependsOn:\n      - c\n      - a\n  c: {}\n": "line 7: services wait",
		"services:\n  a:\n    dependsOn:\n      b: started\n      x: healthy\n  b: {}\n":             "line 5: service a depends",
	} {
		if _, err := manifest.Load(text, manifest.Options{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
}

func TestOlderRacksRefuseWhatTheyWouldGetWrong(t *testing.T) {
	t.Parallel()
	const declared = "volumes: {v: {}}\n"
	for text, refused := range map[string]bool{
		declared + `services: {a: {volumes: ["v:/a"]}, b: {volumes: ["v:/b"]}}`: true,
		declared + `services: {a: {volumes: ["v/sub:/a"]}}`:                     true,
		declared + `services: {a: {volumes: ["v:/a"]}}`:                         false,
		"services: {a: {dependsOn: [b]}, b: {}}":                                true,
		"services: {a: {build: {images: {base: b}}}, b: {}}":                    true,
		"services: {a: {once: true}}":                                           true,
		"services: {a: {aliases: [b]}}":                                         true,
		"services: {a: {dnsConfig: {ndots: 1}, links: [a], port: 80}}":          false,
	} {
		m, err := manifest.Load(text, manifest.Options{Format: 11})
		switch {
		case refused != (err != nil), refused && !strings.Contains(err.Error(), "rack upgrade --finish"):
			t.Errorf("%s: %v", text, err)
		case !refused && (m.Specs()[0].SharedVolumes() != nil || m.Specs()[0].DNS != nil || m.Specs()[0].Links != nil):
			t.Errorf("%s: the rack cannot store %+v", text, m.Specs()[0])
		}
	}
}
