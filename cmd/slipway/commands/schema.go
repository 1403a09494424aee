package commands

import (
	"context"

	"github.com/spf13/cobra"

	"slipway/cmd/slipway/shell"
	"slipway/manifest"
)

func (s CLI) schemaCommand() *cobra.Command {
	return s.NewCommand(shell.Command{
		Use: "schema", Short: "Print the JSON Schema of the manifest",
		Long: "Print a JSON Schema with which editors complete the keys of slipway.yml, and mark unknown ones.\n" +
			"`slipway init` writes it to " + manifest.SchemaFile + ", and names it in the first line of the manifest.",
		Example: "  slipway schema > " + manifest.SchemaFile,
		Run: func(context.Context, []string) error {
			_, err := s.Out.Write(manifest.Schema())
			return err
		},
	})
}
