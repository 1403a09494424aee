// Package commands has the commands of the CLI. `slipway X` is in X.go, and a large subcommand Y of it in X_Y.go, or in
// Y.go if `slipway Y` also works. Only `slipway start` is elsewhere, in package develop. Package shell has what all
// commands share: flags, output, and the connection to the rack.
package commands

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"slipway/cmd/slipway/shell"
)

// CLI has the commands, and the steps that several of them take.
type CLI struct{ *shell.Shell }

// New returns the commands that run in a shell.
func New(s *shell.Shell) CLI { return CLI{s} }

// All returns the commands below the root: those that the help lists, and the hidden names of those that it lists below
// another command.
func (s CLI) All() []*cobra.Command {
	all := []*cobra.Command{
		s.appsCommand(), s.backupsCommand(), s.buildsCommand(), s.consoleCommand(), s.contextCommand(),
		s.deployCommand(), s.deploymentsCommand(), s.domainsCommand(), s.envCommand(), s.eventsCommand(),
		s.execCommand(), s.gitCommand(), s.importCommand(), s.initCommand(), s.jobsCommand(), s.loginCommand(),
		s.logsCommand(), s.metricsCommand(), s.nodesCommand(), s.openCommand(), s.pipelineCommand(),
		s.promoteCommand(), s.psCommand(), s.rackCommand(), s.releasesCommand(), s.resourcesCommand(),
		s.restartCommand(), s.rollbackCommand(), s.runCommand(), s.scaleCommand(), s.statusCommand(),
		s.timersCommand(), s.volumesCommand(), s.whyCommand(), shell.SameAs("context use", s.switchCommand()),
	}
	for path, build := range s.nested() {
		parent, name, _ := strings.Cut(path, " ")
		i := slices.IndexFunc(all, func(c *cobra.Command) bool { return c.Name() == parent })
		all[i].AddCommand(renamed(name, build()))
		all = append(all, shell.SameAs(path, build()))
	}
	return all
}

// nested returns the commands that were released directly below the root, by the path at which the help lists them. A
// parent must take no arguments: `slipway deploy test` deploys a directory.
func (s CLI) nested() map[string]func() *cobra.Command {
	return map[string]func() *cobra.Command{
		"apps network":       s.networkCommand,
		"apps operations":    s.operationsCommand,
		"apps recommend":     s.recommendCommand,
		"apps requests":      s.requestsCommand,
		"apps schema":        s.schemaCommand,
		"apps templates":     s.templatesCommand,
		"apps validate":      s.validateCommand,
		"apps visit":         s.visitCommand,
		"builds create":      s.buildCommand,
		"builds test":        s.testCommand,
		"context logout":     s.logoutCommand,
		"context whoami":     s.whoamiCommand,
		"domains balancers":  s.balancersCommand,
		"git previews":       s.previewsCommand,
		"nodes explain":      s.explainCommand,
		"nodes why-not":      s.whyNotCommand,
		"pipeline proposals": s.proposalsCommand,
		"pipeline propose":   s.proposeCommand,
		"pipeline workflows": s.workflowsCommand,
		"ps cp":              s.cpCommand,
		"ps proxy":           s.proxyCommand,
		"ps services":        s.servicesCommand,
		"ps top":             s.topCommand,
		"rack addresses":     s.addressesCommand,
		"rack alerts":        s.alertsCommand,
		"rack aws":           s.awsCommand,
		"rack capacity":      s.capacityCommand,
		"rack certs":         s.certificatesCommand,
		"rack drains":        s.drainsCommand,
		"rack images":        s.imagesCommand,
		"rack logins":        s.loginsCommand,
		"rack mcp":           s.mcpCommand,
		"rack pools":         s.poolsCommand,
		"rack registries":    s.registriesCommand,
		"rack risks":         s.risksCommand,
		"rack teams":         s.teamsCommand,
		"rack tokens":        s.tokensCommand,
		"rack version":       s.versionCommand,
		"rack what-if":       s.whatIfCommand,
	}
}

// renamed gives a command another name.
func renamed(name string, c *cobra.Command) *cobra.Command {
	c.Use = name + strings.TrimPrefix(c.Use, c.Name())
	return c
}
