package tidy

import (
	"slices"
	"strings"
	"testing"
)

// layer says which of our packages those below some folders may import, besides one another and those of api and
// internal. Their tests may import everything.
type layer struct{ folders, may, why string }

// layers are all checked: a package in two of them obeys both.
var layers = []layer{
	{"api internal", "", "programs of others import api, and get all that it imports"},
	{"manifest", "", "the CLI and programs of others read manifests without a rack"},
	{"source", "manifest", "the CLI reads sources without a rack, and a server in a confined child"},
	{"scheduler", "", "it decides from a view that it is given, so transcripts and what-if can run it"},
	{"raftstore", "", "it stores what others decide"},
	{"raftstore/state", "", "the simulator runs it without Raft or a disk"},
	{"server/steps", "raftstore/state manifest/cron", "a step only reads the state and returns commands"},
	{"server/secrets", "manifest raftstore/state server/steps server/resolve",
		"many loops need it, so it imports only pure code"},
	{"server", "raftstore scheduler manifest source", "a server reaches nodes only over their sessions"},
	{"server/console server/convox", "manifest source server/panics",
		"they call the API with the user's token, so they cannot skip its checks"},
	{"agent", "runtime", "a node knows only what its assignments say"},
	{"runtime", "", "another engine can take the place of containerd"},
	{"agent/router", "runtime/logfmt", "it goes on serving while the agent and containerd are away"},
	{"cmd/slipway", "manifest source packaging/apt", "it is built for macOS and Windows too"},
	{"cmd/slipbox", "", "it runs in the containers of apps"},
	{"cmd/sliplog", "runtime/logfmt", "one runs beside every container, so it must stay small"},
}

// awsSDK are the packages that may use the SDK of AWS.
const awsSDK = "server/cloud/aws server/cloud/kms server/edge/dnsrecords agent/ec2 internal/awsjson cmd/slipway/stack " +
	"cmd/slipbox/bucket examples/shop"

func below(pkg, folders string) bool {
	return slices.ContainsFunc(strings.Fields(folders), func(f string) bool { return within(pkg, f) })
}

// readsSources reports whether a package parses the files of an app. The rest of source is safe inside a server.
func readsSources(pkg string) bool {
	return pkg == "source" || below(pkg, "source/compose source/detect source/draft")
}

// forbidden says why a package must not import a path, or "" if it may.
func forbidden(pkg, path string) string {
	ours, isOurs := strings.CutPrefix(path, "slipway/")
	switch {
	case within(pkg, "e2e"):
		return ""
	case within(path, "slipway/e2e"):
		return "what is shipped needs nothing of the tests"
	case within(path, "github.com/aws/aws-sdk-go-v2") && !below(pkg, awsSDK):
		return "a rack works without AWS, and the SDK is a quarter of the daemon; only these use it: " + awsSDK
	case isOurs && readsSources(ours) && !readsSources(pkg) && !below(pkg, "cmd/slipway cmd/slipwayd/upload"):
		return "it brings the manifest and Compose parsers, and a server may run it only in the confined child"
	case within(pkg, "source") && within(path, "github.com/spf13"):
		return "servers read sources too, so it knows no command line"
	case path == "slipway/server/control" && within(pkg, "server") && pkg != "server":
		return "it only answers calls; a loop declares what it needs from a call, as server/clones does"
	case within(path, "github.com/versity") && pkg != "cmd/slipbox/bucket":
		return "it brings a minute of dependencies to compile, which only slipbox has"
	case below(path, "golang.org/x/text/encoding golang.org/x/text/transform") && pkg != "internal/textfile":
		return "textfile.Decode and textfile.NewReader are the one way from bytes to text"
	case within(path, "github.com/hashicorp/nomad"):
		return "its licence is not ours"
	case within(path, "github.com/hashicorp/hcl") && pkg != "cmd/slipway/nomad",
		within(path, "slipway/cmd/slipway/nomad") && !within(pkg, "cmd/slipway/commands"):
		return "a file in HCL is a program, so only the CLI reads one"
	}
	for _, l := range layers {
		if isOurs && below(pkg, l.folders) && !below(ours, "api internal "+l.folders+" "+l.may) {
			return l.why
		}
	}
	return ""
}

func TestImports(t *testing.T) {
	for _, s := range tree(t) {
		for _, path := range s.imports() {
			if why := forbidden(s.pkg, path); why != "" && !s.test {
				t.Errorf("%s must not import %s: %s", s.path, path, why)
			}
		}
	}
}

func TestWrongImportsAreFound(t *testing.T) {
	for pkg, path := range map[string]string{
		"api/client":           "slipway/manifest",
		"raftstore/state":      "slipway/raftstore/codec",
		"source/edit":          "slipway/source/draft",
		"source":               "slipway/cmd/slipway/shell",
		"server/git":           "slipway/source",
		"raftstore":            "slipway/server/panics",
		"server/steps/rollout": "slipway/raftstore",
		"server/console":       "slipway/server/control",
		"server/control":       "slipway/agent/logs",
		"server/data/volumes":  "slipway/server/control",
		"server/secrets":       "slipway/server/term",
		"agent/router/web":     "slipway/runtime",
		"server/convox":        "github.com/hashicorp/hcl/v2",
		"cmd/slipwayd/sim":     "slipway/cmd/slipway/nomad",
		"cmd/slipway/nomad":    "github.com/hashicorp/nomad/api",
		"agent/build":          "golang.org/x/text/encoding/unicode",
		"cmd/slipwayd":         "slipway/e2e/rig",
		"server/data/backups":  "github.com/aws/aws-sdk-go-v2/aws",
	} {
		if forbidden(pkg, path) == "" {
			t.Errorf("%s may import %s", pkg, path)
		}
	}
}
