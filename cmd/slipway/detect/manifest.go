package detect

import (
	"fmt"
	"strings"

	"go.yaml.in/yaml/v3"
)

// Manifest returns the text of the manifest.
func (p *Proposal) Manifest() string {
	var b strings.Builder
	if len(p.Environment) > 0 {
		b.WriteString("environment:\n")
		for _, v := range p.Environment {
			fmt.Fprintf(&b, "  - %s\n", quoted(v))
		}
	}
	b.WriteString("services:\n")
	var names []string
	for _, r := range p.Resources {
		names = append(names, r.Name)
	}
	for _, s := range p.Services {
		fmt.Fprintf(&b, "  %s:\n    build: .\n", s.Name)
		if s.Command != "" {
			fmt.Fprintf(&b, "    command: %s\n", quoted(s.Command))
		}
		if s.Port != 0 {
			fmt.Fprintf(&b, "    port: %d\n", s.Port)
		}
		if s.Health != "" {
			fmt.Fprintf(&b, "    health: %s\n", quoted(s.Health))
		} else if s.Listens {
			b.WriteString("    health: {tcp: true}\n")
		}
		if s.Release != "" {
			fmt.Fprintf(&b, "    hooks:\n      before-promote: %s\n", quoted(s.Release))
		}
		if len(names) > 0 {
			fmt.Fprintf(&b, "    resources: [%s]\n", strings.Join(names, ", "))
		}
		if len(s.Volumes) > 0 {
			b.WriteString("    volumes:\n")
		}
		for _, v := range s.Volumes {
			fmt.Fprintf(&b, "      - %s\n", quoted(v))
		}
	}
	if len(p.Timers) > 0 {
		b.WriteString("timers:\n")
	}
	for _, t := range p.Timers {
		fmt.Fprintf(&b, "  %s:\n    schedule: %s\n    service: %s\n    command: %s\n", t.Name, quoted(t.Schedule),
			p.Services[0].Name, quoted(t.Command))
	}
	if len(names) > 0 {
		b.WriteString("resources:\n")
	}
	for _, r := range p.Resources {
		fmt.Fprintf(&b, "  %s:\n    type: %s\n", r.Name, r.Type)
	}
	return b.String()
}

// quoted returns a text as a value in YAML, in quotes only if it needs them.
func quoted(text string) string {
	out, err := yaml.Marshal(text)
	if err != nil || strings.Count(string(out), "\n") > 1 {
		return fmt.Sprintf("%q", text)
	}
	value := strings.TrimSpace(string(out))
	if inner := strings.Trim(value, "'"); len(value) == len(inner)+2 && !strings.ContainsAny(inner, `'"\`) {
		return `"` + inner + `"` // as most people write it
	}
	return value
}
