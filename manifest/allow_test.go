package manifest_test

import (
	"fmt"
	"strings"
	"testing"

	"slipway/manifest"
)

func TestAllowClosesServicesAndResources(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"services: {a: {}}":                          "false []",
		"services: {a: {allow: []}}":                 "true []",
		"services: {a: {allow: [shop, blog, shop]}}": "true [blog shop]",
		"resources: {c: {type: redis, allow: [x]}}":  "true [x]",
	} {
		m, err := manifest.Load(text, manifest.Options{})
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		if s := m.Specs()[0]; fmt.Sprint(s.Closed, s.Allow) != want {
			t.Errorf("%s: closed %v, allows %v; want %s", text, s.Closed, s.Allow, want)
		}
	}
}

func TestAllowThatCouldBeMisreadIsRefused(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"services:\n  a:\n    allow:\n":      "write allow: []",
		"services: {a: {allow: ['*']}}":      "not the name of an app",
		"services: {a: {allow: [shop/web]}}": "not the name of an app",
		"services: {a: {allow: ['']}}":       "allow",
		"services: {a: {allow: false}}":      "must be a list",
	} {
		if _, err := manifest.Load(text, manifest.Options{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
	m, err := manifest.Load("resources: {c: {type: redis, allow: []}}",
		manifest.Options{Env: map[string]string{"C_URL": "redis://elsewhere.example"}})
	if err != nil || !strings.Contains(fmt.Sprint(m.Warnings), "allow has no effect") {
		t.Errorf("a resource that runs elsewhere: %v, %+v", err, m)
	}
}

func TestNetworksOfAResource(t *testing.T) {
	t.Parallel()
	const text = `resources: {c: {type: redis, networks: [b, a], isolated: true}}
services: {a: {resources: [c], isolated: true}}`
	m, err := manifest.Load(text, manifest.Options{})
	if err != nil {
		t.Fatal(err)
	}
	if s := m.Resources[0].Service.Spec; fmt.Sprint(s.Networks, s.Isolated) != "[a b] true" {
		t.Errorf("networks %v, isolated %v", s.Networks, s.Isolated)
	}
	_, err = manifest.Load(text, manifest.Options{Env: map[string]string{"C_URL": "redis://elsewhere.example"}})
	if err == nil || !strings.Contains(err.Error(), "service a is isolated, so it cannot reach resource c") {
		t.Errorf("with a resource that runs elsewhere: %v", err)
	}
}
