package compose

import (
	"fmt"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"slipway/source/draft"
)

// write returns the text of the manifest.
func (c *converter) write() (string, error) {
	var memory yaml.Node
	if err := memory.Encode(c.memory); err != nil {
		return "", fmt.Errorf("write the manifest: %w", err)
	}
	c.top.Set(memoryKey, &memory)
	content := c.top.Node.Content
	content[len(content)-2].HeadComment = "What later deployments of the Compose file keep as it is."

	comments := []string{"Written from " + strings.Trim(strconv.QuoteToASCII(c.files[0].name), `"`) + "."}
	if names := c.vars.structural(); len(names) > 0 { // named like this, they count as used
		comments = append(comments, "These were read then, and have no effect here: ${"+strings.Join(names, "} ${")+"}")
	}
	return c.top.Write(comments...)
}

// extension is the key under which a Compose file can have keys of the manifest, at its top and in a service.
const extension = "x-slipway"

// extend adds what is under extension.
func (c *converter) extend() {
	for _, s := range c.services {
		c.merge(c.in(s.Name, extension), c.top.Table(c.sectionOf(s.Name)).Table(c.names[s.Name]), s.Extensions[extension])
	}
	c.merge(c.at(extension), c.top, c.project.Extensions[extension])
}

// sectionOf returns where the manifest has a service.
func (c *converter) sectionOf(service string) string {
	if c.databases[service] != nil {
		return "resources"
	}
	return "services"
}

func (c *converter) merge(at place, t *draft.Table, value any) {
	var n yaml.Node
	if value == nil {
		return
	}
	if err := n.Encode(value); err != nil || n.Kind != yaml.MappingNode {
		c.problem(at, "%s must be a map with keys of the manifest, such as domain", extension)
		return
	}
	c.unmark(&n)
	t.Merge(&n)
}

// unmark replaces the marked texts below a node.
func (c *converter) unmark(n *yaml.Node) {
	if n.Kind == yaml.ScalarNode && n.Tag == "!!str" {
		*n = *draft.Scalar(c.vars.text(n.Value, extension))
	}
	for _, item := range n.Content {
		c.unmark(item)
	}
}
