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
		Long: "Print the manifest's JSON Schema. Editors use it to autocomplete the keys in\n" +
			"slipway.yml and to flag unknown keys.\n\n" +
			"`slipway init` refers to the schema in the manifest's first line, and writes it\n" +
			"to " + manifest.SchemaFile + ".",
		Example: "  slipway apps schema > " + manifest.SchemaFile,
		Run: func(context.Context, []string) error {
			_, err := s.Out.Write(manifest.Schema())
			return err
		},
	})
}
