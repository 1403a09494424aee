package manifest

import (
	"maps"
	"strings"

	"slipway/internal/textfile"
	"slipway/manifest/internal/grammar"
	"slipway/manifest/internal/tree"
	"slipway/manifest/values"
)

// Generated is a variable that the rack gives a random value if the app lacks it.
type Generated struct {
	Name string `json:"name"`
	// Format is letters (with digits), hex or base64.
	Format string `json:"format"`
	// Length counts characters, or for base64 the bytes that are encoded.
	Length int `json:"length"`
}

// generatedLength is the default of Generated.Length.
const generatedLength = 32

// parse builds the tree. A variable that the rack will generate gets a value that stands in for it.
func (l *loader) parse(text string) (root *tree.Node, vars []string) {
	root, vars = tree.Parse(text, l.env, l.Report)
	env := map[string]string{}
	for _, f := range root.Get("generate").Entries() {
		if values.EnvName(f.Name) {
			env[f.Name] = strings.Repeat("x", generatedLength)
		}
	}
	maps.Copy(env, l.env)
	if len(env) == len(l.env) {
		return root, vars
	}
	l.env, *l.Report = env, tree.Report{}
	return tree.Parse(text, l.env, l.Report)
}

// Generates returns the variables that a manifest lets the rack generate. They do not depend on the environment, so
// it also works for a manifest that Load refuses without them.
func Generates(text string) []Generated {
	if !strings.Contains(textfile.Decode(text), "generate") {
		return nil
	}
	l := &loader{Report: &tree.Report{}}
	root, _ := tree.Parse(text, nil, l.Report)
	return l.generate(root.Get("generate"))
}

// generate reads the variables that the rack generates.
func (l *loader) generate(n *tree.Node) (all []Generated) {
	for _, f := range n.Entries() {
		if !values.EnvName(f.Name) {
			l.Problem(f.Value, "generate: %s is not the name of a variable", tree.Quote(f.Name)).
				Hint("use letters, digits, _, - and ., and do not start with a digit")
			continue
		}
		f.Value.WithVariables(func(n *tree.Node) { l.Problem(n, "%s can not have variables", n.Path) })
		length := f.Value.Get("length").Number(generatedLength)
		all = append(all, Generated{
			Name: f.Name, Format: f.Value.Get("format").String("letters"), Length: min(max(length, 1), grammar.GeneratedMax),
		})
	}
	return all
}
