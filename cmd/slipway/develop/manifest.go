package develop

import (
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"slipway/api"
)

// How long processes may take to end, and their requests: a developer waits for it, and pages that reload themselves
// keep a connection open.
const graceSeconds, drainSeconds = "2", "1"

// memoryLimit is what processes can use, in MiB, even if they reserve less: compilers and tools that watch files need
// it.
const memoryLimit = "2048"

// forDeveloper changes a manifest for a developer. It leaves out the services that are not named, with their timers and
// balancers; without names, all stay. Those that the named ones are built from stay without copies.
func forDeveloper(text string, names []api.ServiceName) (string, error) {
	var doc yaml.Node
	if err := yaml.Unmarshal([]byte(text), &doc); err != nil || len(doc.Content) == 0 {
		return text, nil //nolint:nilerr // whoever reads the manifest says what is wrong, with the line
	}
	services := valueOf(doc.Content[0], "services")
	for _, name := range names {
		if valueOf(services, string(name)) == nil {
			return "", api.NotFound("service", string(name), keysOf(services))
		}
	}
	built, err := withBases(services, names)
	if err != nil {
		return "", fmt.Errorf("write the manifest for development: %w", err)
	}
	wanted := func(name string) bool { return len(names) == 0 || slices.Contains(names, api.ServiceName(name)) }
	keep(services, func(name string, s *yaml.Node) bool {
		set(s, "drain", &yaml.Node{Kind: yaml.ScalarNode, Value: drainSeconds})
		set(s, "termination", &yaml.Node{Kind: yaml.MappingNode, Content: []*yaml.Node{
			{Kind: yaml.ScalarNode, Value: "grace"}, {Kind: yaml.ScalarNode, Value: graceSeconds},
		}})
		raiseLimit(s)
		return wanted(name) || slices.Contains(built, api.ServiceName(name))
	})
	for _, key := range []string{"timers", "balancers"} {
		keep(valueOf(doc.Content[0], key), func(_ string, v *yaml.Node) bool {
			service := valueOf(v, "service")
			return service == nil || wanted(service.Value)
		})
	}
	out, err := yaml.Marshal(&doc)
	if err != nil {
		return "", fmt.Errorf("write the manifest for development: %w", err)
	}
	return string(out), nil
}

// withoutMissing takes required variables that have no value out of a manifest, and returns their names: while somebody
// works on an app, it often does not need the secrets of production.
func withoutMissing(text string, env map[string]string) (out string, missing []string) {
	var doc yaml.Node
	if err := yaml.Unmarshal([]byte(text), &doc); err != nil || len(doc.Content) == 0 {
		return text, nil // whoever reads the manifest says what is wrong
	}
	lists := []*yaml.Node{valueOf(doc.Content[0], "environment")}
	keep(valueOf(doc.Content[0], "services"), func(_ string, s *yaml.Node) bool {
		lists = append(lists, valueOf(s, "environment"))
		return true
	})
	for _, list := range lists {
		if list == nil || list.Kind != yaml.SequenceNode {
			continue
		}
		list.Content = slices.DeleteFunc(list.Content, func(n *yaml.Node) bool {
			_, set := env[n.Value]
			if n.Kind != yaml.ScalarNode || n.Value == "*" || strings.Contains(n.Value, "=") || set {
				return false
			}
			missing = append(missing, n.Value)
			return true
		})
	}
	if len(missing) == 0 {
		return text, nil
	}
	changed, err := yaml.Marshal(&doc)
	if err != nil {
		return text, nil // then the rack names what is missing
	}
	slices.Sort(missing)
	return string(changed), slices.Compact(missing)
}

// raiseLimit lets the processes of a service use more memory, unless the manifest limits it.
func raiseLimit(service *yaml.Node) {
	scale := valueOf(service, "scale")
	switch {
	case valueOf(service, "image") != nil, scale == nil && valueOf(service, "<<") != nil:
		return // nothing is compiled, or the scale may be in an anchor
	case scale == nil:
		scale = &yaml.Node{Kind: yaml.MappingNode}
	case scale.Kind == yaml.ScalarNode:
		scale = &yaml.Node{Kind: yaml.MappingNode, Content: []*yaml.Node{{Kind: yaml.ScalarNode, Value: "count"}, scale}}
	}
	if valueOf(scale, "limit") == nil {
		set(scale, "limit", &yaml.Node{Kind: yaml.MappingNode, Content: []*yaml.Node{
			{Kind: yaml.ScalarNode, Value: "memory"}, {Kind: yaml.ScalarNode, Value: memoryLimit},
		}})
		set(service, "scale", scale)
	}
}

// set sets a key of a mapping.
func set(n *yaml.Node, key string, value *yaml.Node) {
	if n.Kind != yaml.MappingNode {
		return
	}
	keep(n, func(name string, _ *yaml.Node) bool { return name != key })
	n.Content = append(n.Content, &yaml.Node{Kind: yaml.ScalarNode, Value: key}, value)
}

// valueOf returns the value of a key in a mapping, or nil.
func valueOf(n *yaml.Node, key string) *yaml.Node {
	if n == nil || n.Kind != yaml.MappingNode {
		return nil
	}
	for i := 0; i+1 < len(n.Content); i += 2 {
		if n.Content[i].Value == key {
			return n.Content[i+1]
		}
	}
	return nil
}

func keysOf(n *yaml.Node) (keys []string) {
	if n == nil || n.Kind != yaml.MappingNode {
		return nil
	}
	for i := 0; i < len(n.Content); i += 2 {
		keys = append(keys, n.Content[i].Value)
	}
	return keys
}

// keep removes the keys of a mapping that are not wanted.
func keep(n *yaml.Node, wanted func(key string, value *yaml.Node) bool) {
	if n == nil || n.Kind != yaml.MappingNode {
		return
	}
	var kept []*yaml.Node
	for i := 0; i+1 < len(n.Content); i += 2 {
		if wanted(n.Content[i].Value, n.Content[i+1]) {
			kept = append(kept, n.Content[i], n.Content[i+1])
		}
	}
	n.Content = kept
}
