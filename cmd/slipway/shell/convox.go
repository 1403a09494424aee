package shell

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// noopFlag is a Convox flag that asks for what the rack does anyway. It is accepted, so that existing scripts work, but
// hidden in the help. docs/reference/convox.md lists these flags.
type noopFlag struct {
	Command, Flag, short string
	// values are the accepted values. The error for any other value is Why.
	values []string
	Why    string
}

// onlyTrue is for flags that are switches: their only value is true.
var onlyTrue = []string{"true"}

// NoopFlags returns these flags. They are not needed: a new deployment always replaces the one in progress, without
// --force; the values of the environment are always shown; an app is ready as soon as it is created; one-offs always
// use the entrypoint of their image.
func NoopFlags() []noopFlag {
	newest := "a new deployment always replaces the one in progress"
	return []noopFlag{
		{"apps create", "generation", "g", []string{"2", "3"},
			"the rack reads manifests of both generations and detects which one it is"},
		{"apps create", "wait", "w", onlyTrue, "an app is ready as soon as it is created"},
		{"start", "generation", "g", []string{"2", "3"},
			"the rack reads manifests of both generations and detects which one it is"},
		{"deploy", "force", "", onlyTrue, newest},
		{"promote", "force", "", onlyTrue, newest},
		{"releases promote", "force", "", onlyTrue, newest},
		{"env", "reveal", "", onlyTrue, "everyone who may deploy sees the values"},
		{"env list", "reveal", "", onlyTrue, "everyone who may deploy sees the values"},
		{"logs", "allow-previous", "", onlyTrue,
			"the log includes processes that have ended; --previous=false leaves them out"},
		{"run", "entrypoint", "e", onlyTrue, "commands always use the entrypoint of the service, or else of its image"},
		{"run", "use-service-volume", "", onlyTrue, "commands always have the volumes of their service"},
	}
}

// String implements pflag.Value.
func (g noopFlag) String() string { return g.values[0] }

// Type implements pflag.Value.
func (g noopFlag) Type() string { return "string" }

// Set implements pflag.Value.
func (g noopFlag) Set(value string) error {
	if !slices.Contains(g.values, value) {
		return fmt.Errorf("%s", g.Why)
	}
	return nil
}

// AddNoopFlags adds the flags to their commands.
func AddNoopFlags(root *cobra.Command) {
	for _, g := range NoopFlags() {
		c, _, err := root.Find(strings.Fields(g.Command))
		if err != nil || c.CommandPath() != root.Name()+" "+g.Command {
			panic("no verb " + g.Command) // the table is wrong
		}
		f := c.Flags().VarPF(g, g.Flag, g.short, g.Why)
		f.Hidden = true
		if len(g.values) == 1 {
			f.NoOptDefVal = g.values[0]
		}
	}
}

// UnsupportedCommands returns the Convox commands that do not exist here, and what to do instead.
func UnsupportedCommands() map[string]string {
	const (
		packages = "install and upgrade a rack with its packages; see docs/rack/install.md"
		params   = "there are no parameters; configure apps in the manifest"
		scaling  = "add and remove machines yourself, or let a pool do it; see docs/reference/pools.md"
	)
	return map[string]string{
		"certs generate":      "the rack requests a certificate for each domain in a manifest; see: slipway rack certs",
		"ssl":                 "to choose the certificate of a service, use: slipway rack certs use ID SERVICE",
		"letsencrypt":         "choose the ACME CA with: slipway rack certs authority set",
		"update":              packages,
		"api":                 "the API is on the HTTPS port of the rack; GET /openapi.json describes it",
		"config":              "config files belong in the manifest (configs); for variables, use: slipway env",
		"configs":             "config files belong in the manifest (configs); ${NAME} inserts a value of the environment",
		"budget":              "the rack does not track costs",
		"cost":                "the rack does not track costs",
		"deploy-debug":        "use: slipway why SERVICE",
		"runtimes":            "there are no runtimes to attach",
		"apps params":         params,
		"rack params":         params,
		"builds import-image": "to run an existing image, name it in the manifest: image: NAME",
		"env mask":            "only those who may deploy see the environment; see docs/rack/access.md",
		"services update":     "use slipway scale SERVICE=COUNT; the rest is in the manifest",
		"services triggers":   "configure autoscaling in the manifest",
		"instances ssh":       "Slipway has no SSH; log in as you usually do",
		"instances keyroll":   "Slipway has no SSH; log in as you usually do",
		"rack update":         "upgrade one machine at a time; see: slipway rack upgrade",
		"rack releases":       packages,
		"rack scale":          scaling,
		"rack runtime":        scaling,
		"rack sync":           "there is nothing to sync with",
		"rack kubeconfig":     "Slipway does not use Kubernetes",
		"rack mv":             "a rack belongs to no account or organization",
	}
}

var _ pflag.Value = noopFlag{}
