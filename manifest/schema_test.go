package manifest

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"go.yaml.in/yaml/v3"
)

// bySchema returns a function that checks a manifest with a validator of others.
func bySchema(t *testing.T) func(text string) error {
	t.Helper()
	doc, err := jsonschema.UnmarshalJSON(bytes.NewReader(Schema()))
	if err != nil {
		t.Fatal(err)
	}
	c := jsonschema.NewCompiler()
	if err := c.AddResource("schema.json", doc); err != nil {
		t.Fatal(err)
	}
	schema, err := c.Compile("schema.json")
	if err != nil {
		t.Fatal(err)
	}
	return func(text string) error {
		var document yaml.Node
		if err := yaml.Unmarshal([]byte(text), &document); err != nil {
			return err
		}
		keysAsText(&document)
		var value map[string]any
		if err := document.Decode(&value); err != nil {
			return err
		}
		return schema.Validate(value)
	}
}

// keysAsText makes keys such as the number of a port what they are in JSON.
func keysAsText(n *yaml.Node) {
	for i, child := range n.Content {
		if n.Kind == yaml.MappingNode && i%2 == 0 && child.Tag == "!!int" {
			child.Tag = "!!str"
		}
		keysAsText(child)
	}
}

func TestTheSchemaAcceptsTheExamples(t *testing.T) {
	check := bySchema(t)
	files, err := filepath.Glob("../examples/*/*.yml")
	if err != nil || len(files) < 4 {
		t.Fatalf("the examples are %q: %v", files, err)
	}
	for _, name := range files {
		text, err := os.ReadFile(name)
		if err == nil {
			err = check(string(text))
		}
		if err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestTheSchemaAcceptsTheManual: each block of YAML there that is a manifest without unknown keys.
func TestTheSchemaAcceptsTheManual(t *testing.T) {
	check, n := bySchema(t), 0
	pages, _ := filepath.Glob("../docs/*/*.md") // the count shows a failure
	for _, name := range pages {
		page, _ := os.ReadFile(name)
		for _, block := range strings.Split(string(page), "```yaml\n")[1:] {
			text, _, _ := strings.Cut(block, "```")
			m, err := Load(text, Options{SkipRequired: true, AllowPrivileged: true})
			if err != nil || len(m.Services) == 0 || len(m.Warnings) > 0 {
				continue
			}
			n++
			if err := check(text); err != nil {
				t.Errorf("%s: %v\n%s", name, err, text)
			}
		}
	}
	if n < 20 {
		t.Errorf("the manual has only %d manifests", n)
	}
}

func TestTheSchemaRefusesUnknownKeys(t *testing.T) {
	check := bySchema(t)
	for key, text := range map[string]string{
		"intenal": "services: {web: {image: app, intenal: true}}", "service": "service: {web: {image: app}}",
		"memroy": "services: {web: {image: app, scale: {memroy: 512}}}",
	} {
		if err := check(text); err == nil || !strings.Contains(err.Error(), key) {
			t.Errorf("%s: %v", text, err)
		}
	}
}
