// Package rack has the commands for operators: servers, nodes, pools, tokens, images and capacity planning.
package rack

import (
	"github.com/spf13/cobra"

	"slipway/cmd/slipway/shell"
)

// CLI has the commands of this package.
type CLI struct{ *shell.Shell }

// New returns the commands of this package, for other packages that use them.
func New(s *shell.Shell) CLI { return CLI{s} }

// Commands returns the commands of this package.
func Commands(s *shell.Shell) []*cobra.Command {
	v := CLI{s}
	return []*cobra.Command{
		v.rackCommand(), v.nodesCommand(), v.poolsCommand(), v.capacityCommand(), v.explainCommand(),
		v.whyNotCommand(), v.whatIfCommand(), v.tokensCommand(), v.registriesCommand(), v.imagesCommand(),
		v.loginCommand(), v.contextCommand(), v.switchCommand(), v.versionCommand(), v.consoleCommand(),
		v.statusCommand(),
	}
}
