package commands

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"slipway/cmd/slipway/shell"
	"slipway/manifest"
	"slipway/source"
	"slipway/source/compose"
)

func (s CLI) validateCommand() *cobra.Command {
	name, strict, flags := "", false, source.ComposeFlags{}
	c := s.NewCommand(shell.Command{
		Use: "validate [DIR]", Short: "Check a manifest without a rack",
		Long: "Check the manifest in a directory, and show how the rack would read it: its\n" +
			"dialect, any warnings, and its services. Variables in the manifest are filled\n" +
			"in from your shell's environment.\n\n" +
			"If the directory has no manifest, the command checks what `slipway deploy`\n" +
			"would use instead. In that case, it also asks the rack about the app if you are\n" +
			"logged in.",
		Example: "  slipway apps validate\n  slipway apps validate -m convox.yml --json", Args: shell.Between(0, 1),
		Run: func(ctx context.Context, args []string) error {
			return s.validate(ctx, source.Request{Dir: shell.Directory(args), Name: name, Compose: flags}, strict)
		},
	})
	c.Flags().StringVarP(&name, "manifest", "m", "", source.ManifestUsage)
	c.Flags().BoolVar(&strict, "strict", false, "treat warnings as errors")
	addProfileFlag(c.Flags(), &flags)
	return c
}

func (s CLI) validate(ctx context.Context, r source.Request, strict bool) error {
	s.askIfDeployed(ctx, &r)
	r.Earlier = func() (source.Release, error) { // the app's earlier decisions count, but not its variables
		return source.Release{Manifest: r.Known.Text}, nil
	}
	file, err := s.read(ctx, r)
	if problems, ok := errors.AsType[*manifest.Problems](err); ok {
		return errors.Join(s.Print(refusal{cmp.Or(r.Name, compose.Find(r.Dir)), problems}, shell.Nothing), err)
	}
	if err != nil {
		return err
	}
	env := s.manifestEnv()
	if file.Compose != nil {
		env = file.Compose.Env
	}
	m, err := manifest.Load(file.Text, manifest.Options{File: file.Name, Env: env, SkipRequired: true, AWS: true})
	if err == nil && len(m.Specs()) == 0 { // the rack refuses such a build
		err = &manifest.Problems{Warnings: m.Warnings, List: []manifest.Problem{{
			Message: "the manifest has no services, so nothing would run",
			Hint:    "add one: services: {web: {build: ., port: 3000}}",
		}}}
	}
	if err == nil {
		if refused := errors.Join(m.CheckOrigins(nil), m.CheckTypes(nil), file.CheckConfigs(r.Dir)); refused != nil {
			err = &manifest.Problems{Warnings: m.Warnings, List: []manifest.Problem{{Message: refused.Error()}}}
		}
	}
	if err == nil {
		err = checkWarnings(m, strict)
	}
	if err = file.Explain(err); err != nil {
		if problems, ok := errors.AsType[*manifest.Problems](err); ok {
			report := func() error { return s.printWarnings(problems.Warnings) } // a typo often explains an error
			if err := s.Print(refusal{file.Name, problems}, report); err != nil {
				return err
			}
		}
		return fmt.Errorf("%s: %w", file.Name, err)
	}
	m.Warnings = file.ExplainWarnings(m.Warnings)
	doc := validated{File: file.Name, Manifest: m}
	if file.Compose != nil {
		doc.ComposeNotes = file.Compose.Notes
	}
	return s.Print(doc, func() error { return s.printManifest(file, m) })
}

// checkWarnings refuses what a deployment refuses too, and with strict all other warnings.
func checkWarnings(m *manifest.Manifest, strict bool) error {
	if !strict || len(m.Warnings) == 0 {
		return m.CheckSlips()
	}
	all := &manifest.Problems{}
	for _, w := range m.Warnings {
		all.List = append(all.List, manifest.Problem(w))
	}
	return all
}

// validated is the JSON output for a valid manifest; docs/reference/manifest-json.md lists its fields.
type validated struct {
	File string `json:"file"`
	// ComposeNotes say what became of a Compose file.
	ComposeNotes []string `json:"compose_notes,omitempty"`
	*manifest.Manifest
}

// refusal is the JSON output for an invalid manifest.
type refusal struct {
	File string `json:"file"`
	*manifest.Problems
}

// manifestEnv returns the environment of this command, without names that an app cannot have.
func (s CLI) manifestEnv() map[string]string {
	env := map[string]string{}
	for name, value := range s.Env {
		if _, err := manifest.Load("services: {}", manifest.Options{Env: map[string]string{name: value}}); err == nil {
			env[name] = value
		}
	}
	return env
}

func (s CLI) printWarnings(warnings []manifest.Warning) error {
	for _, w := range warnings {
		if err := s.Println("warning: " + shell.Clean(w.String())); err != nil {
			return err
		}
	}
	return nil
}

func (s CLI) printManifest(file source.ManifestFile, m *manifest.Manifest) error {
	kind := "dialect " + string(m.Dialect)
	if file.Compose != nil {
		kind = "a Compose file"
	}
	verdict := fmt.Sprintf("%s is valid (%s)", file.Name, kind)
	if file.Held != nil {
		verdict = "There is no " + file.Name + "; the manifest that a deployment would use is valid"
	}
	if err := s.Println(verdict); err != nil {
		return err
	}
	if file.Proposal != nil {
		s.sayChecks(file.Proposal.Checks)
	}
	if err := s.printWarnings(m.Warnings); err != nil {
		return err
	}
	for _, note := range append(file.Notes(true), m.Notes()...) {
		if err := s.Println(shell.Clean(note)); err != nil {
			return err
		}
	}
	for _, r := range m.Resources {
		if r.Managed != "" {
			if err := s.Println(fmt.Sprintf("resource %s is held by AWS, if the rack has an account there: slipway rack aws",
				r.Name)); err != nil {
				return err
			}
		}
	}
	var rows [][]string
	for _, spec := range m.Specs() {
		from := spec.Image
		if spec.Build != nil {
			from = "build " + spec.Build.Path
		}
		port := ""
		if spec.Port.Number != 0 {
			port = fmt.Sprintf("%s:%d", spec.Port.Scheme, spec.Port.Number)
		}
		rows = append(rows, []string{
			string(spec.Name), from, port, fmt.Sprint(spec.Scale.Count), fmt.Sprint(int64(spec.Scale.Ask.CPU)),
			spec.Scale.Ask.Memory.String(),
		})
	}
	return s.Table([]string{"SERVICE", "FROM", "PORT", "COUNT", "CPU", "MEMORY"}, rows)
}
