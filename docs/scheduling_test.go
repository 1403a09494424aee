package docs

import (
	"os"
	"regexp"
	"slices"
	"testing"

	"slipway/manifest"
)

// TestTheExampleOfSchedulingCanRun: it is a valid manifest, and asks for no port that a router has by default.
func TestTheExampleOfSchedulingCanRun(t *testing.T) {
	page, err := os.ReadFile("reference/scheduling.md")
	if err != nil {
		t.Fatal(err)
	}
	example := regexp.MustCompile("(?s)```yaml\n(.*?)```").FindSubmatch(page)
	if example == nil {
		t.Fatal("scheduling.md has no manifest")
	}
	m, err := manifest.Load(string(example[1]), manifest.Options{})
	if err != nil {
		t.Fatal(err)
	}
	ports := m.Services[0].Spec.HostPorts
	if len(ports) == 0 || len(m.Warnings) > 0 {
		t.Errorf("host ports %v, warnings %v", ports, m.Warnings)
	}
	for _, p := range ports {
		if slices.Contains([]int{80, 443, 8080, 8443}, p.Host) {
			t.Errorf("%s is the router's", p.Name())
		}
	}
}
