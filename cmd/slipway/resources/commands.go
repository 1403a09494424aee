// Package resources has the commands for databases, their backups, volumes, and timers.
package resources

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
		v.resourcesCommand(), v.volumesCommand(), v.timersCommand(),
	}
}
