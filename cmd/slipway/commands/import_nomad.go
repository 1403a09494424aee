package commands

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"slipway/cmd/slipway/nomad"
	"slipway/cmd/slipway/shell"
	"slipway/internal/dotenv"
	"slipway/internal/textfile"
	"slipway/manifest"
)

// nomadFlags are the flags of import nomad.
type nomadFlags struct {
	vars, varFiles   []string
	dryRun, printEnv bool
}

func (s CLI) importNomadCommand() *cobra.Command {
	f := nomadFlags{}
	c := s.NewCommand(shell.Command{
		Use: "nomad FILE", Short: "Generate a manifest from a Nomad job file", Args: shell.Between(1, 1),
		Long: "Convert a Nomad job to a slipway.yml in the current directory. FILE is an HCL\n" +
			"job file, the JSON output of `nomad job inspect`, or - for standard input. The\n" +
			"command reports every line that it leaves out or changes. It does not need a\n" +
			"rack, and never overwrites a manifest.\n\n" +
			"The values from --var and --var-file are not written into the manifest's\n" +
			"variables, commands or files. Use --print-env to print them in a form that\n" +
			"`slipway env set` can read.",
		Example: "  slipway import nomad shop.nomad.hcl --var-file prod.hcl\n" +
			"  slipway import nomad shop.nomad.hcl --var version=1.4 --dry-run",
		Run: func(ctx context.Context, args []string) error { return s.importNomad(ctx, args[0], f) },
	})
	c.Flags().StringArrayVar(&f.vars, "var", nil, "set a job file variable, as NAME=VALUE; may be repeated")
	c.Flags().StringArrayVar(&f.varFiles, "var-file", nil,
		"file with values for the job file's variables; may be repeated")
	c.Flags().BoolVar(&f.dryRun, "dry-run", false, "print the manifest instead of writing it")
	c.Flags().BoolVar(&f.printEnv, "print-env", false,
		"only print the app's environment variables whose values are known")
	return c
}

// importedJob is what --json prints.
type importedJob struct {
	// Wrote is the name of the manifest, if it was written.
	Wrote string `json:"wrote,omitempty"`
	*nomad.App
}

func (s CLI) importNomad(ctx context.Context, name string, f nomadFlags) error {
	app, err := s.readNomad(ctx, name, f)
	switch {
	case app == nil:
		return err
	case err != nil:
		s.sayRemarks(name, app.Remarks)
		return err
	case f.printEnv:
		return s.printKnown(app.Variables)
	}
	doc := importedJob{App: app}
	if !f.dryRun {
		if doc.Wrote, err = writeManifest(app.Manifest); err != nil {
			return err
		}
	}
	s.sayRemarks(name, app.Remarks)
	if _, err := manifest.Load(app.Manifest, manifest.Options{SkipRequired: true, AllowPrivileged: true}); err != nil {
		return errors.Join(s.Print(doc, func() error { return s.printImported(doc) }),
			fmt.Errorf("the manifest is not valid yet; correct it, and run slipway apps validate: %w", err))
	}
	return s.Print(doc, func() error { return s.printImported(doc) })
}

func (s CLI) readNomad(ctx context.Context, name string, f nomadFlags) (*nomad.App, error) {
	vars, err := shell.NamedValues("--var", f.vars)
	if err != nil {
		return nil, err
	}
	o := nomad.Options{Shell: s.Env, Vars: vars}
	var files []nomad.File
	for _, name := range append([]string{name}, f.varFiles...) {
		var content []byte
		var err error
		if name == "-" {
			var text string
			text, err = s.ReadInput(ctx, int64(nomad.FileMax))
			content = []byte(text)
		} else {
			content, err = textfile.Read(name, nomad.FileMax)
		}
		if err != nil {
			return nil, shell.Usage("read %s: %w", name, err)
		}
		files = append(files, nomad.File{Name: name, Text: string(textfile.Decode(content))})
	}
	o.VarFiles = files[1:]
	return nomad.Read(files[0], o)
}

// writeManifest writes the manifest of the current directory, unless there is one, and returns its name.
func writeManifest(text string) (string, error) {
	root, err := os.OpenRoot(".")
	if err != nil {
		return "", err
	}
	defer root.Close()
	if err := noManifest(root); err != nil {
		return "", fmt.Errorf("%w. To import the job, use another directory or --dry-run", err)
	}
	name := manifest.FileNames()[0]
	if err := create(root, name, text); err != nil {
		return "", fmt.Errorf("write %s: %w", name, err)
	}
	return name, nil
}

// sayRemarks names the lines of a job file that are not taken as they are. Those without effect share one line.
func (s CLI) sayRemarks(file string, remarks []nomad.Remark) {
	say := func(format string, args ...any) { fmt.Fprintln(s.Err, shell.OneLine(fmt.Sprintf(format, args...))) }
	var idle []string
	for _, r := range remarks {
		if r.Kind == nomad.NoEffect {
			idle = append(idle, fmt.Sprintf("%s (%s)", r.What, r.Lines()))
		} else {
			say("%s:%s: %s: %s: %s", file, r.Lines(), r.Kind, r.What, r.Why)
		}
	}
	if len(idle) > 0 {
		say("%s: %s on a rack: %s", file, nomad.NoEffect, strings.Join(idle, ", "))
	}
}

func (s CLI) printKnown(variables []nomad.Variable) error {
	env := map[string]string{}
	for _, v := range variables {
		if v.Known {
			env[v.Name] = v.Value
		}
	}
	return s.Print(env, func() error {
		_, err := io.WriteString(s.Out, dotenv.Format(env))
		return err
	})
}

func (s CLI) printImported(doc importedJob) error {
	if doc.Wrote == "" {
		_, err := io.WriteString(s.Out, doc.Manifest)
		return err
	}
	app := " -a " + doc.Name
	lines := []string{"Wrote " + doc.Wrote + ". Read it, and then:", "  slipway apps create " + doc.Name}
	if slices.ContainsFunc(doc.Variables, func(v nomad.Variable) bool { return v.Known }) {
		lines = append(lines, "  this command with --print-env | slipway env set"+app)
	}
	for _, v := range doc.Variables {
		if !v.Known {
			lines = append(lines, fmt.Sprintf("  slipway env set %s=VALUE%s    # %s", v.Name, app, shell.OneLine(v.From)))
		}
	}
	lines = append(lines, "  slipway deploy"+app)
	for _, job := range doc.Jobs {
		lines = append(lines, "  slipway jobs run "+job+app)
	}
	return s.Println(strings.Join(lines, "\n"))
}
