package compose

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"slipway/api/pattern"
	"slipway/manifest"
)

// file is a Compose file, parsed only to find lines in it.
type file struct {
	name string
	text string
	root *yaml.Node // nil if it is not valid
}

// place is a line of a file. Both may be unknown.
type place struct {
	file string
	line int
}

// prefix returns the start of a message about the place.
func (p place) prefix() string {
	switch {
	case p.file == "":
		return ""
	case p.line == 0:
		return p.file + ": "
	}
	return fmt.Sprintf("%s:%d: ", p.file, p.line)
}

// report collects what the user is told.
type report struct {
	files           []file
	problems, notes []string
	warnings        []string // they are also notes
}

func (r *report) problem(at place, format string, args ...any) {
	r.problems = appendNew(r.problems, at.prefix()+fmt.Sprintf(format, args...))
}

func (r *report) note(at place, format string, args ...any) {
	r.notes = appendNew(r.notes, at.prefix()+fmt.Sprintf(format, args...))
}

func (r *report) warn(at place, format string, args ...any) {
	r.note(at, format, args...)
	r.warnings = appendNew(r.warnings, at.prefix()+fmt.Sprintf(format, args...))
}

// failure returns the problems as an error, or nil.
func (r *report) failure() error {
	const most = 100
	if len(r.problems) == 0 {
		return nil
	}
	err := &manifest.Problems{More: max(0, len(r.problems)-most)}
	for _, text := range r.problems[:len(r.problems)-err.More] {
		err.List = append(err.List, manifest.Problem{Message: text})
	}
	return err
}

// at returns the place of a key, or of the nearest one above it that is written somewhere. In a list, a name stands for
// the first entry that contains it. Of two files, the later one wins, as it does when they are merged.
func (r *report) at(path ...string) (found place) {
	deepest := 0
	for i, f := range r.files {
		n, line, depth := f.root, 0, 0
		for _, name := range path {
			key, value := child(n, name)
			if value == nil {
				break
			}
			n, line, depth = value, key.Line, depth+1
		}
		if i == 0 || depth > deepest || depth == deepest && depth > 2 {
			found, deepest = place{f.name, line}, depth
		}
	}
	return found
}

// in is at for a key of a service.
func (r *report) in(service string, path ...string) place {
	return r.at(append([]string{"services", service}, path...)...)
}

// written returns the first place that has a text.
func (r *report) written(text string) place {
	for _, f := range r.files {
		if n := search(f.root, text); n != nil {
			return place{f.name, n.Line}
		}
	}
	return place{}
}

// child returns a key of a mapping and its value, or twice the entry of a list that contains the name.
func child(n *yaml.Node, name string) (key, value *yaml.Node) {
	for queue, seen := []*yaml.Node{n}, map[*yaml.Node]bool{nil: true}; len(queue) > 0; queue = queue[1:] {
		n := queue[0]
		if seen[n] {
			continue
		}
		seen[n], queue = true, append(queue, n.Alias)
		if n.Kind == yaml.SequenceNode {
			found := search(n, name)
			return found, found
		}
		for i := 0; i+1 < len(n.Content); i += 2 {
			switch key, value := n.Content[i], n.Content[i+1]; {
			case key.Value == name:
				return key, value
			case key.Value == "<<" && value.Kind == yaml.SequenceNode:
				queue = append(queue, value.Content...)
			case key.Value == "<<":
				queue = append(queue, value)
			}
		}
	}
	return nil, nil
}

// search returns the first scalar below n that ends with a text, or else the first that contains it.
func search(n *yaml.Node, text string) *yaml.Node {
	if found := first(n, func(s string) bool { return strings.HasSuffix(s, text) }); found != nil {
		return found
	}
	return first(n, func(s string) bool { return strings.Contains(s, text) })
}

func first(n *yaml.Node, matches func(string) bool) *yaml.Node {
	if n == nil || n.Kind == yaml.ScalarNode && matches(n.Value) {
		return n
	}
	for _, item := range n.Content {
		if found := first(item, matches); found != nil {
			return found
		}
	}
	return nil
}

// origin says where the lines of a manifest come from, from one line to that of the next origin.
type origin struct {
	line   int
	prefix string
}

// composeKeys are the keys of Compose that those of a service in a manifest come from, where they have other names.
var composeKeys = map[string]string{
	"variables": "environment", "health": "healthcheck", "port": "ports", "dependsOn": "depends_on",
	"configMounts": "volumes", "volumeOptions": "tmpfs", "workdir": "working_dir", "hosts": "extra_hosts",
	"securityContext": "cap_add", "dnsConfig": "dns", "scale": "deploy",
}

// origins finds the place of each part of the manifest that was written.
func (c *converter) origins(text string) (all []origin) {
	written := map[string]string{}
	for name, as := range c.names {
		written[as] = name
	}
	section, service := "", ""
	for i, line := range strings.Split(text, "\n") {
		key, _, _ := strings.Cut(strings.TrimLeft(line, " "), ":")
		at, of := place{file: c.files[0].name}, ""
		switch indent := len(line) - len(strings.TrimLeft(line, " ")); {
		case indent == 0:
			section, service = key, ""
		case indent == 2 && (section == "services" || section == "resources"):
			service = written[strings.Trim(key, `"`)]
			at, of = c.in(service), "service "+service+": "
		case indent == 4 && service != "":
			if other := composeKeys[key]; other != "" {
				key = other
			}
			at, of = c.in(service, key), "service "+service+": "
		default:
			continue
		}
		all = append(all, origin{i + 1, at.prefix() + of})
	}
	return all
}

var manifestLine = pattern.New(`(?m)(^|: )line (\d+): `)

// Explain rewrites a message about lines of the manifest, so that it names the places in the Compose files.
func (a *App) Explain(message string) string {
	return manifestLine.ReplaceAllStringFunc(message, func(match string) string {
		m := manifestLine.FindStringSubmatch(match)
		line, _ := strconv.Atoi(m[2]) // digits
		prefix := ""
		for _, o := range a.origins {
			if o.line <= line {
				prefix = o.prefix
			}
		}
		return m[1] + prefix
	})
}

func appendNew(all []string, items ...string) []string {
	for _, item := range items {
		if !slices.Contains(all, item) {
			all = append(all, item)
		}
	}
	return all
}

// list joins names for a message, sorted and each once.
func list(names []string) string {
	return strings.Join(slices.Compact(slices.Sorted(slices.Values(names))), ", ")
}
