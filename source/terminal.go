package source

import (
	"fmt"
	"strings"

	"slipway/api/plain"
)

// Terminal shows progress, and has the environment in which git runs.
type Terminal interface {
	Say(format string, args ...any)
	Step(what string, do func() (detail string, err error)) error
	Environ() []string
}

// variablesOf returns the environment of a terminal by name.
func variablesOf(s Terminal) map[string]string {
	env := map[string]string{}
	for _, entry := range s.Environ() {
		name, value, _ := strings.Cut(entry, "=")
		env[name] = value
	}
	return env
}

// Silent is the Terminal of a server. It has no environment, and keeps only the warnings.
type Silent struct{ Warnings []string }

// Say implements Terminal.
func (s *Silent) Say(format string, args ...any) {
	if text, ok := strings.CutPrefix(fmt.Sprintf(format, args...), "warning: "); ok {
		s.Warnings = append(s.Warnings, text)
	}
}

// Step implements Terminal.
func (*Silent) Step(_ string, do func() (string, error)) error {
	_, err := do()
	return err
}

// Environ implements Terminal.
func (*Silent) Environ() []string { return []string{} }

// oneLine removes line breaks, and everything that could control a terminal.
func oneLine(text string) string {
	return strings.NewReplacer("\n", " ", "\t", " ").Replace(plain.Text(text))
}

func count(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}
