// Package yamlsize measures a YAML document as it is once its aliases are expanded. Libraries expand them before any
// limit of ours would act, and a few lines can stand for gigabytes.
package yamlsize

import (
	"fmt"

	"go.yaml.in/yaml/v3"
)

// The limits of a document.
const (
	NodesMax = 100_000
	BytesMax = 8 << 20
)

// Error says where a document is too large.
type Error struct {
	Line    int
	Message string
}

func (e *Error) Error() string { return fmt.Sprintf("line %d: %s", e.Line, e.Message) }

// Check returns an error if a document is above the limits, or contains itself.
func Check(root *yaml.Node) *Error {
	nodes, bytes, open := 0, 0, map[*yaml.Node]bool{}
	var visit func(n *yaml.Node, line int) *Error
	visit = func(n *yaml.Node, line int) *Error {
		nodes, bytes = nodes+1, bytes+len(n.Value)
		switch {
		case nodes > NodesMax || bytes > BytesMax:
			return &Error{line, fmt.Sprintf("with its aliases, the file has more than %d values or %d MiB; use fewer of them",
				NodesMax, BytesMax>>20)}
		case n.Alias != nil && open[n.Alias]:
			return &Error{n.Line, fmt.Sprintf("*%.60s is used inside its own anchor; name another one", n.Value)}
		case n.Alias != nil:
			return visit(n.Alias, line)
		}
		open[n] = true
		defer delete(open, n)
		for _, item := range n.Content {
			if err := visit(item, max(line, item.Line)); err != nil {
				return err
			}
		}
		return nil
	}
	return visit(root, root.Line)
}
