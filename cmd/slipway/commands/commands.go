// Package commands has the commands of the CLI. `slipway X` is in X.go, and a large subcommand Y of it in X_Y.go. Only
// `slipway start` is elsewhere, in package develop. Package shell has what all commands share: flags, output, and the
// connection to the rack.
package commands

import (
	"github.com/spf13/cobra"

	"slipway/cmd/slipway/shell"
)

// CLI has the commands, and the steps that several of them take.
type CLI struct{ *shell.Shell }

// New returns the commands that run in a shell.
func New(s *shell.Shell) CLI { return CLI{s} }

// All returns the commands below the root.
func (s CLI) All() []*cobra.Command {
	return []*cobra.Command{
		s.appsCommand(), s.awsCommand(), s.balancersCommand(), s.networkCommand(),
		s.buildCommand(), s.buildsCommand(), s.capacityCommand(),
		s.certificatesCommand(), s.consoleCommand(), s.contextCommand(), s.cpCommand(), s.deployCommand(),
		s.domainsCommand(), s.drainsCommand(), s.envCommand(), s.eventsCommand(), s.execCommand(), s.explainCommand(),
		s.gitCommand(), s.imagesCommand(), s.importCommand(), s.initCommand(), s.loginCommand(), s.logsCommand(),
		s.metricsCommand(), s.nodesCommand(), s.poolsCommand(), s.promoteCommand(), s.proxyCommand(), s.psCommand(),
		s.rackCommand(), s.recommendCommand(), s.registriesCommand(), s.releasesCommand(), s.resourcesCommand(),
		s.requestsCommand(),
		s.restartCommand(), s.risksCommand(), s.runCommand(), s.scaleCommand(), s.servicesCommand(), s.statusCommand(),
		shell.SameAs("context use", s.switchCommand()), s.alertsCommand(), s.logoutCommand(), s.openCommand(),
		s.whoamiCommand(), s.teamsCommand(), s.loginsCommand(), s.visitCommand(),
		s.jobsCommand(), s.operationsCommand(),
		s.testCommand(), s.timersCommand(), s.tokensCommand(), s.topCommand(), s.validateCommand(), s.versionCommand(),
		s.pipelineCommand(), s.proposeCommand(), s.proposalsCommand(), s.workflowsCommand(), s.mcpCommand(),
		s.previewsCommand(), s.templatesCommand(), s.schemaCommand(), s.deploymentsCommand(), s.rollbackCommand(),
		s.addressesCommand(), s.volumesCommand(), s.whatIfCommand(), s.whyCommand(), s.whyNotCommand(),
	}
}
