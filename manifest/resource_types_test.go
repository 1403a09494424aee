package manifest

import (
	"maps"
	"strings"
	"testing"

	"slipway/api"
)

// TestAlone: for every type, Alone makes a manifest with one resource, and Lone reads the same options from it.
func TestAlone(t *testing.T) {
	for _, kind := range Types() {
		given := map[string]string{"version": "9.10", "mem": "300", "cpu": "", "image": "registry.example.com:5000/db@sha256:12"}
		if kind.Name == "s3" || kind.Name == "smtp" { // the rack brings their image
			given = map[string]string{"mem": "300"}
		} else if kind.Name != "memcached" {
			given["settings"] = "a=1 b='c d'"
		}
		text, err := Alone("main", kind.Name, given)
		if err != nil {
			t.Fatal(err)
		}
		r, back, err := Lone(text)
		delete(given, "cpu")
		if err != nil || r.Name != "main" || r.Type != kind.Name || r.Service == nil || !maps.Equal(back, given) {
			t.Errorf("%s: %+v %v %v of\n%s", kind.Name, r, back, err, text)
		}
		for _, o := range kind.Options {
			if o.Default == "" {
				continue
			}
			if _, err := Alone("main", kind.Name, map[string]string{o.Name: o.Default}); err != nil {
				t.Errorf("%s: the default of %s: %v", kind.Name, o.Name, err)
			}
		}
	}
	for want, given := range map[string][4]string{
		"resource name":             {"Main", "postgres"},
		"longer than":               {strings.Repeat("a", api.NameMax), "postgres"},
		`did you mean "postgres"?`:  {"main", "postgress"},
		"has no option storage":     {"main", "memcached", "storage", "1"},
		"has characters that":       {"main", "postgres", "version", "17'"},
		"whole number of GB":        {"main", "postgres", "storage", "much"},
		"how many are kept, from 0": {"main", "postgres", "backups", "many"},
	} {
		options := map[string]string{}
		if given[2] != "" {
			options[given[2]] = given[3]
		}
		if text, err := Alone(api.ResourceName(given[0]), given[1], options); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %s\n%s", given, err, want, text)
		}
	}
	if _, _, err := Lone("services: {web: {image: web}}\nresources: {db: {type: redis}}\n"); api.CodeOf(err) != api.CodeConflict {
		t.Errorf("a resource that is not alone: %v", err)
	}
}
