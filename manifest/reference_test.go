package manifest

import (
	"fmt"
	"maps"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/manifest/internal/grammar"
	"slipway/manifest/internal/tree"
)

// TestReference checks that the tables of the manual match the grammar: the keys that have an effect in manifest.md,
// the others and second spellings in convox.md, and the JSON in manifest-json.md. The last column of a key is written
// by hand; UPDATE=1 writes the others.
func TestReference(t *testing.T) {
	t.Parallel()
	marked := regexp.MustCompile(`(?s)<!-- ((?:keys|json): [a-z ]+) -->.*?<!-- end -->`)
	pages, meanings := map[string]string{}, map[string]string{}
	for _, name := range []string{"manifest.md", "convox.md", "manifest-json.md"} {
		file := "../docs/reference/" + name
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		pages[file] = string(text)
		for _, table := range marked.FindAllStringSubmatch(string(text), -1) {
			for row := range strings.Lines(table[0]) {
				if cells := strings.Split(row, "|"); len(cells) >= 5 {
					meanings[table[1]+strings.Trim(cells[1], " `")] = strings.TrimSpace(cells[len(cells)-2])
				}
			}
		}
	}

	tables := keyTables(t, meanings)
	tables["json: manifest"] = fields(reflect.TypeFor[Manifest]())
	tables["json: problems"] = fields(reflect.TypeFor[Problems]())
	for file, text := range pages {
		want := marked.ReplaceAllStringFunc(text, func(s string) string {
			name := marked.FindStringSubmatch(s)[1]
			table, ok := tables[name]
			if !ok {
				t.Errorf("%s has a table %q, which the code has not", file, name)
			}
			delete(tables, name)
			return "<!-- " + name + " -->\n" + table + "<!-- end -->"
		})
		comparePage(t, file, text, want)
	}
	for name := range tables {
		t.Errorf("no page has the table %q", name)
	}
}

// comparePage reports the first line of a page that is not as it should be.
func comparePage(t *testing.T, file, text, want string) {
	t.Helper()
	if os.Getenv("UPDATE") != "" {
		if err := os.WriteFile(file, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	have := strings.Split(text, "\n")
	for i, line := range strings.Split(want, "\n") {
		if i >= len(have) || have[i] != line {
			t.Errorf("%s:%d is not what the grammar says, UPDATE=1 writes it anew:\n%s", file, i+1, line)
			return
		}
	}
}

// referenceKey is a key of the grammar, as the manual shows it.
type referenceKey struct {
	section, path, holds string
	in                   Dialect
	acts                 string // "yes", "not yet", or "AWS only" and the like
}

// referenceKeys returns all keys, each before those below it. Paths in a service lack "services.NAME.".
func referenceKeys() (keys []referenceKey) {
	groups := map[string]grammar.Keys{"app": maps.Clone(grammar.TopLevel().Keys)}
	for name, known := range grammar.ServiceKeys() {
		groups["service "+name] = known
	}
	delete(groups["app"], "services")
	for _, name := range []string{"resources", "timers", "jobs", "alerts", "balancers"} {
		groups[name] = grammar.Keys{name: groups["app"][name]}
		delete(groups["app"], name)
	}
	for _, section := range slices.Sorted(maps.Keys(groups)) {
		for _, name := range slices.Sorted(maps.Keys(groups[section])) {
			rows(name, groups[section][name], "", "yes", func(path, holds string, in Dialect, acts string) {
				keys = append(keys, referenceKey{section, path, holds, in, acts})
			})
		}
	}
	return keys
}

// otherSpellings has the keys of Convox that mean the same as another key.
var otherSpellings = map[string]string{
	"appSettings":                              "logs",
	"resources.NAME.provider":                  "type",
	"nlb":                                      "balancers",
	"internalAndExternal":                      "internal",
	"agent.enabled":                            "agent",
	"agent.ports":                              "ports",
	"scale.autoscale":                          "scale.targets",
	"scale.keda":                               "scale.targets",
	"scale.targets.external":                   "scale.targets.queries",
	"scale.count.min":                          "scale.min",
	"scale.count.max":                          "scale.max",
	"health.port.port":                         "health.port",
	"liveness.port.port":                       "liveness.port",
	"startupProbe.port.port":                   "startupProbe.port",
	"nodeAffinityLabels":                       "affinities",
	"spreadAcrossZones":                        "spread",
	"nodeSelectorLabels":                       "constraints",
	"volumeOptions[].awsEfs":                   "volumes",
	"volumeOptions[].azureFiles":               "volumes",
	"initContainer.volumeOptions[].awsEfs":     "volumes",
	"initContainer.volumeOptions[].azureFiles": "volumes",

	"volumeOptions[].persistentVolumeClaim":               "volumes",
	"initContainer.volumeOptions[].persistentVolumeClaim": "volumes",
}

// within reports whether a path is a key, or below it.
func within(path, key string) bool {
	return path == key || strings.HasPrefix(path, key+".") || strings.HasPrefix(path, key+"[]")
}

// sameAs returns the key for which a key is another spelling, or "".
func sameAs(path string) string {
	for key, same := range otherSpellings {
		if within(path, key) {
			return same
		}
	}
	return ""
}

// keyTables returns the tables of keys by their names. A key without effect stands for all keys below it.
func keyTables(t *testing.T, meanings map[string]string) map[string]string {
	t.Helper()
	const without, other = "keys: without effect", "keys: other spellings"
	tables := map[string]string{
		without: "| key | known to | only on | meaning |\n|---|---|---|---|\n",
		other:   "| key | holds | the same as | meaning |\n|---|---|---|---|\n",
	}
	add := func(table, path string, cells ...string) {
		if meanings[table+path] == "" {
			t.Errorf("%s has no meaning in the table %q", path, table)
		}
		if tables[table] == "" {
			tables[table] = "| key | holds | meaning |\n|---|---|---|\n"
		}
		tables[table] += fmt.Sprintf("| `%s` | %s | %s |\n", path, strings.Join(cells, " | "), meanings[table+path])
	}
	last := "" // the last key without effect
	for _, k := range referenceKeys() {
		path := k.path
		if strings.HasPrefix(k.section, "service ") {
			path = "services.NAME." + path
		}
		switch same := sameAs(k.path); {
		case k.acts == "yes" && same != "":
			add(other, path, k.holds, "`"+same+"`")
		case k.acts == "yes":
			add("keys: "+k.section, k.path, k.holds)
		case !within(path, last):
			last = path
			platform, only := strings.CutSuffix(k.acts, " only")
			if !only {
				platform = ""
			}
			add(without, path, map[Dialect]string{"": "both", V2: "v2", V3: "v3", Slipway: "Slipway"}[k.in], platform)
		}
	}
	return tables
}

// rows visits a key and those below it.
func rows(path string, r grammar.Rule, in Dialect, acts string, visit func(path, holds string, in Dialect, acts string)) {
	if r.In != "" {
		in = Dialect(r.In)
	}
	switch {
	case r.Platform != "":
		acts = r.Platform + " only"
	case acts == "yes" && (r.Inactive || r.Named != nil && r.Named.Inactive):
		acts = "not yet"
	}
	if !strings.HasSuffix(path, "[]") && !strings.HasSuffix(path, ".NAME") {
		visit(path, holds(r), in, acts)
	}
	for _, name := range slices.Sorted(maps.Keys(r.Keys)) {
		rows(path+"."+name, r.Keys[name], in, acts, visit)
	}
	if r.Items != nil {
		rows(path+"[]", *r.Items, in, acts, visit)
	}
	if r.Named != nil {
		rows(path+".NAME", *r.Named, in, acts, visit)
	}
}

// holds says what a rule accepts, including the elements of lists and maps.
func holds(r grammar.Rule) string {
	what := r.What
	if r.Items != nil && !strings.Contains(what, "a list of") {
		what = strings.Replace(what, "a list", "a list of "+plurals.Replace(holds(*r.Items)), 1)
	}
	if r.Named != nil {
		what = strings.Replace(what, "a map of names", "a map of names to "+plurals.Replace(holds(*r.Named)), 1)
	}
	return what
}

// plurals turns the description of one value into that of several.
var plurals = strings.NewReplacer("a map", "maps", "a value", "values", "a port", "ports", "a list", "lists",
	"text", "strings", "a host name", "host names", "a capability", "capabilities", "a whole number", "whole numbers",
	"an IP address", "IP addresses")

// fields returns the table for the JSON of a type.
func fields(of reflect.Type) string {
	var out strings.Builder
	out.WriteString("| field | holds |\n|---|---|\n")
	var visit func(path string, of reflect.Type)
	visit = func(path string, of reflect.Type) {
		for i := range of.NumField() {
			f := of.Field(i)
			name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
			if !f.IsExported() || name == "-" {
				continue
			}
			at, inner := tree.Join(path, name), f.Type
			holds := ""
			for inner.Kind() == reflect.Slice || inner.Kind() == reflect.Pointer {
				if inner.Kind() == reflect.Slice {
					at, holds = at+"[]", "a list of "
				}
				inner = inner.Elem()
			}
			fmt.Fprintf(&out, "| `%s` | %s |\n", at, holds+jsonKind(inner, holds != ""))
			if inner.Kind() == reflect.Struct {
				visit(at, inner)
			}
		}
	}
	visit("", of)
	return out.String()
}

// jsonKind says what a type becomes in JSON, with its unit.
func jsonKind(of reflect.Type, many bool) string {
	switch of {
	case reflect.TypeFor[time.Duration]():
		return "nanoseconds"
	case reflect.TypeFor[api.Bytes]():
		return "bytes"
	case reflect.TypeFor[api.MilliCPU]():
		return "thousandths of a core"
	}
	kinds := map[reflect.Kind][2]string{
		reflect.String: {"text", "texts"}, reflect.Bool: {"true or false", ""}, reflect.Struct: {"an object", "objects"},
		reflect.Map: {"an object with names of yours", ""}, reflect.Int: {"a number", "numbers"}, reflect.Int64: {"a number", "numbers"},
		reflect.Float64: {"a number", ""},
	}[of.Kind()]
	if many {
		return kinds[1]
	}
	return kinds[0]
}
