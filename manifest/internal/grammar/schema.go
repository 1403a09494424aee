package grammar

import (
	"strings"

	"slipway/manifest/internal/tree"
)

// Schema is a JSON Schema, draft 7: the one that editors know.
type Schema struct {
	Dialect     string `json:"$schema,omitempty"`
	Title       string `json:"title,omitempty"`
	Description string `json:"description,omitempty"`
	// Deprecated makes editors warn of a key.
	Deprecated string `json:"deprecationMessage,omitempty"`

	Type       []string           `json:"type,omitempty"`
	Examples   []string           `json:"examples,omitempty"`
	Items      *Schema            `json:"items,omitempty"`
	Properties map[string]*Schema `json:"properties,omitempty"`
	Patterns   map[string]*Schema `json:"patternProperties,omitempty"`
	// Others says whether a map may have more keys.
	Others *bool `json:"additionalProperties,omitempty"`
}

// Schema describes the keys and the forms of a rule. It leaves the values to Check: ${NAME} can stand for any of them,
// and they are read as they are written, so that 16 is a text too.
func (r Rule) Schema() *Schema {
	s := &Schema{Description: r.What, Type: []string{"null"}, Examples: r.words}
	if r.Inactive {
		s.Deprecated = strings.TrimSuffix("has no effect on a rack; "+r.Instead, "; ")
	}
	if r.Free {
		return &Schema{Deprecated: s.Deprecated}
	}
	if r.Scalar != nil {
		s.Type = append(s.Type, "string", "number", "boolean")
	}
	if r.Items != nil || r.Ignored == tree.List {
		s.Type = append(s.Type, "array")
	}
	if r.Items != nil {
		s.Items = r.Items.Schema()
	}
	if r.Keys != nil || r.Named != nil || r.Ignored == tree.Table {
		s.Type = append(s.Type, "object")
	}
	switch {
	case r.Keys != nil:
		s.Properties, s.Patterns, s.Others = map[string]*Schema{}, map[string]*Schema{"^x-": {}}, new(false)
		for name, below := range r.Keys {
			s.Properties[name] = below.Schema()
		}
	case r.Named != nil:
		s.Patterns = map[string]*Schema{"^.*$": r.Named.Schema()}
	}
	return s
}
