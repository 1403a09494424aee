package tidy

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"slipway/e2e/need"
)

// dropped are packages, with all below them, that libraries import for features that Slipway does not use. Each took
// seconds to compile. internal/unused keeps them out.
var dropped = []string{
	"k8s.io", "sigs.k8s.io/structured-merge-diff", "github.com/json-iterator", "github.com/fxamacker/cbor",
	"github.com/redis/go-redis",
	"go.opentelemetry.io/contrib/exporters", "go.opentelemetry.io/contrib/bridges",
	"go.opentelemetry.io/otel/exporters/otlp/otlplog", "go.opentelemetry.io/otel/exporters/prometheus",
	"github.com/bodgit/tsig", "github.com/jcmturner",
	"github.com/sigstore/rekor", "github.com/go-openapi",
}

// compiled lists the packages of other modules that some of ours need: the stand-ins, and the real ones.
func compiled(t *testing.T, args ...string) (standIns, others []string) {
	t.Helper()
	const format = "{{with .Module}}{{if not .Main}}{{if .Replace}}+{{end}}{{$.ImportPath}}\n{{end}}{{end}}"
	list := exec.Command("go", append([]string{"list", "-deps", "-f", format}, args...)...)
	list.Dir = "../.."
	list.Env = append(os.Environ(), "CGO_ENABLED=0")
	list.Stderr = t.Output()
	out, err := list.Output()
	if err != nil {
		t.Fatalf("go list %q: %v", args, err)
	}
	for path := range strings.FieldsSeq(string(out)) {
		if path, replaced := strings.CutPrefix(path, "+"); replaced {
			standIns = append(standIns, path)
		} else {
			others = append(others, path)
		}
	}
	return standIns, others
}

// TestDroppedModulesStayOut: neither the programs nor the tests compile them again.
func TestDroppedModulesStayOut(t *testing.T) {
	need.Time(t)
	t.Parallel()
	standIns, others := compiled(t, "-test", "./...")
	for _, path := range others {
		if slices.ContainsFunc(dropped, func(folder string) bool { return within(path, folder) }) {
			t.Errorf("%s is compiled again; see who imports it with: go mod why %s", path, path)
		}
	}
	if !slices.Contains(standIns, "github.com/redis/go-redis/v9") || !slices.Contains(others, "github.com/hashicorp/raft") {
		t.Errorf("the list is not whole: %d packages, and the stand-ins %q", len(others), standIns)
	}
}

// TestPublicPackagesNeedNoStandIn: the programs of others would get the real module in its place.
func TestPublicPackagesNeedNoStandIn(t *testing.T) {
	t.Parallel()
	if standIns, _ := compiled(t, "./api/...", "./manifest/..."); len(standIns) > 0 {
		t.Errorf("api or manifest import %q", standIns)
	}
}
