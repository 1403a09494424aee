package compose

import (
	"cmp"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"slipway/api"
	"slipway/source/draft"
)

// renamedFrom returns the former name that a service or a volume has under its extension key; "" for none.
func renamedFrom(extensions types.Extensions) string {
	own, _ := extensions[extension].(map[string]any)
	name, _ := own["renamedFrom"].(string)
	return name
}

// renameServices translates the former names of services to those in the manifest. A renamed database remains what it
// was, a resource or a service, because its data would not follow it otherwise.
func (c *converter) renameServices() {
	for _, s := range c.services {
		old := c.vars.value(renamedFrom(s.Extensions))
		if old == "" {
			continue
		}
		name := old
		if api.CheckName("service", name) != nil {
			name = draft.Name(name)
		}
		own, _ := s.Extensions[extension].(map[string]any)
		own["renamedFrom"] = name
		if was := c.memory.Databases[old]; was != "" {
			c.memory.Databases[s.Name] = was
		}
		if c.memory.hasVolumes[name] {
			c.memory.hasVolumes[c.names[s.Name]] = true
		}
	}
}

// renameVolume writes the former name of a named volume, which may be that of another one or the path of a bind mount.
func (c *converter) renameVolume(name string) {
	old := renamedFrom(c.project.Volumes[name].Extensions)
	if old == "" {
		return
	}
	if strings.Contains(c.memory.Volumes[old], "/") {
		c.problem(c.at("volumes", name), "volume %s cannot be renamed from %s, which is a directory in another volume; "+
			"remove renamedFrom, and copy the files with slipway ps cp", name, old)
	}
	c.top.Table("volumes").Table(c.memory.Volumes[name]).Text("renamedFrom", cmp.Or(c.memory.Volumes[old], old))
}

// formerPath returns the mounted path whose data the top of the file gives to a volume; "" for none.
func (c *converter) formerPath(volume string) string {
	own, _ := c.project.Extensions[extension].(map[string]any)
	volumes, _ := own["volumes"].(map[string]any)
	return c.memory.ownerOf(renamedFrom(types.Extensions{extension: volumes[volume]}))
}
