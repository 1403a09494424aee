package detect

import (
	"cmp"
	"fmt"
	"maps"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"
)

// lines builds a text in YAML.
type lines struct{ strings.Builder }

// put adds a key, unless its value is empty. The key has its indentation.
func (b *lines) put(key, value string) {
	if value != "" {
		fmt.Fprintf(b, "%s: %s\n", key, value)
	}
}

// list adds a key with a list, unless that is empty.
func (b *lines) list(key string, values []string) {
	if len(values) > 0 {
		b.WriteString(key + ":\n")
	}
	indent := key[:len(key)-len(strings.TrimLeft(key, " "))]
	for _, v := range values {
		fmt.Fprintf(b, "%s  - %s\n", indent, quoted(v))
	}
}

// section adds the key of a map that has some entries.
func (b *lines) section(key string, entries int) {
	if entries > 0 {
		b.WriteString(key + ":\n")
	}
}

// inline returns a map in one line, from keys and values. It leaves out what is empty or 0, and is "" if all is.
func inline(pairs ...string) string {
	var out []string
	for i := 0; i < len(pairs); i += 2 {
		if v := pairs[i+1]; v != "" && (v != "0" || pairs[i] == "count") {
			out = append(out, pairs[i]+": "+v)
		}
	}
	if len(out) == 0 {
		return ""
	}
	return "{" + strings.Join(out, ", ") + "}"
}

// FileNames returns the names of the Dockerfile and of the ignore list.
func (p *Proposal) FileNames() (dockerfile, ignore string) {
	if p.Build.Dockerfile == Beside {
		return Beside, Beside + ".dockerignore"
	}
	return "Dockerfile", ".dockerignore"
}

// Files returns the texts of these two by their names, without those that the app has.
func (p *Proposal) Files() map[string]string {
	dockerfile, ignore := p.FileNames()
	files := map[string]string{dockerfile: p.Dockerfile, ignore: p.Ignore}
	maps.DeleteFunc(files, func(_, text string) bool { return text == "" })
	return files
}

// Manifest returns the text of the manifest.
func (p *Proposal) Manifest() string {
	var b lines
	b.list("environment", p.Environment)
	b.section("generate", len(p.Generate))
	for _, s := range p.Generate {
		b.put("  "+s.Name, cmp.Or(inline("length", strconv.Itoa(s.Length)), "{}"))
	}
	b.section("services", len(p.Services))
	for i := range p.Services {
		p.service(&b, &p.Services[i])
	}
	b.section("timers", len(p.Timers))
	for _, t := range p.Timers {
		fmt.Fprintf(&b, "  %s:\n    schedule: %s\n    service: %s\n    command: %s\n", t.Name, quoted(t.Schedule),
			p.Services[0].Name, quoted(literal(t.Command)))
		b.put("    concurrency", t.Concurrency)
	}
	script := ""
	b.section("resources", len(p.Resources))
	for _, r := range p.Resources {
		fmt.Fprintf(&b, "  %s:\n    type: %s\n", r.Name, r.Type)
		b.put("    image", quoted(r.Image))
		b.put("    options", inline("version", quoted(r.Version)))
		b.put("    login", r.Login)
		if r.Script != "" {
			b.put("    configMounts", "[{id: schema, dir: /docker-entrypoint-initdb.d, filename: schema.sql}]")
			script = cmp.Or(when(r.SQL != "", "value: "+strconv.Quote(literal(r.SQL))), "file: "+strconv.Quote(r.Script))
		}
	}
	b.put("configs", when(script != "", "[{id: schema, "+script+"}]"))
	b.section("volumes", len(p.Shared))
	for _, name := range p.Shared {
		b.put("  "+name, "{}")
	}
	return b.String()
}

func (p *Proposal) service(b *lines, s *Service) {
	b.WriteString("  " + s.Name + ":\n")
	b.put("    image", quoted(s.Image))
	if s.Image == "" {
		p.Build.write(b)
	}
	if s.Direct {
		b.put("    entrypoint", "[]")
	}
	b.put("    command", quoted(literal(s.Command)))
	switch {
	case s.Private:
		b.put("    ports", fmt.Sprintf("[%d]", s.Port))
	case s.Port != 0:
		b.put("    port", strconv.Itoa(s.Port))
	}
	b.put("    internal", when(s.Internal, "true"))
	s.health(b)
	b.section("    hooks", len(s.Release+s.AfterRelease))
	b.put("      before-promote", quoted(literal(s.Release)))
	b.put("      after-promote", quoted(literal(s.AfterRelease)))
	b.put("    dependsOn", s.After)
	b.list("    environment", s.Environment)
	var names []string
	for _, r := range p.Resources {
		names = append(names, r.Name)
	}
	if len(names) > 0 && s.Image == "" {
		b.put("    resources", "["+strings.Join(names, ", ")+"]")
	}
	b.list("    volumes", s.Volumes)
	b.put("    scale", inline("count", s.Count, "memory", strconv.Itoa(s.Memory)))
	b.put("    termination", inline("grace", strconv.Itoa(s.Grace), "signal", s.Signal))
	if s.Restart {
		b.put("    develop", "{restart: true}")
	}
}

func (build Build) write(b *lines) {
	if build.Dockerfile == "" && build.Target == "" && len(build.Args) == 0 {
		b.put("    build", ".")
		return
	}
	b.WriteString("    build:\n")
	b.put("      manifest", quoted(build.Dockerfile))
	b.put("      target", quoted(build.Target))
	b.list("      args", build.Args)
}

// literal returns a text that the manifest leaves as it is: a ${PORT} in a command is for the shell.
func literal(text string) string { return strings.ReplaceAll(text, "${", "$${") }

// quoted returns a text as a value in YAML, in quotes only if it needs them; "" for "".
func quoted(text string) string {
	if text == "" {
		return ""
	}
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
