package compose

import (
	"os"
	"path"
	"path/filepath"
	"slices"

	"github.com/compose-spec/compose-go/v2/types"

	"slipway/manifest"
	"slipway/source/draft"
)

// The files of a release are stored unencrypted, and its configs with a value are not. So a mounted env file or secret
// becomes such a config, and a read-only directory that has one is mounted entry by entry.

// entriesMax is the most entries of a directory that is mounted in parts. Each becomes an image.
const entriesMax = 50

// mountFiles mounts files of the release. A mount that is not read-only is a copy that the process can write to,
// because the entrypoints of databases change the owner of their settings.
func (c *converter) mountFiles(t *draft.Table, s types.ServiceConfig, rel string, v types.ServiceVolumeConfig) {
	if entries := c.entriesApart(rel); v.ReadOnly && entries != nil {
		for _, name := range entries {
			inner := v
			if inner.Target = path.Join(v.Target, name); name != ".git" && !mountsAt(s.Volumes, inner.Target) {
				c.mountFiles(t, s, path.Join(rel, name), inner)
			}
		}
		return
	}
	key, value := "file", rel
	if text, ok := c.secretText(rel); ok {
		key, value = "value", c.vars.text(text, "config", rel)
	} else {
		c.warnOfEnvFiles(c.in(s.Name, "volumes", v.Target), &hostPath{rel: rel})
	}
	if mount := mountConfig(t, c.config(rel, key, value), v.Target); !v.ReadOnly {
		mount.Flag("writable", true)
	}
}

// entriesApart returns the entries of a directory that has an env file or a secret; nil for any other path.
func (c *converter) entriesApart(rel string) (names []string) {
	entries, err := os.ReadDir(filepath.Join(c.root, rel))
	if err != nil || len(entries) > entriesMax || len(c.envFilesIn(rel)) == 0 {
		return nil
	}
	for _, e := range entries {
		if e.Type()&^(os.ModeDir|os.ModeSymlink) == 0 {
			names = append(names, e.Name())
		}
	}
	return names
}

// envFilesIn returns the files at or below a path that variables come from.
func (c *converter) envFilesIn(rel string) []string {
	return slices.DeleteFunc(slices.Clone(c.vars.files), func(file string) bool { return rel != "." && !below(file, rel) })
}

// secretText returns the content of an env file, a secret or a Compose file, if a config can have it as its value.
func (c *converter) secretText(rel string) (string, bool) {
	if !slices.Contains(c.vars.files, rel) && !c.opened(filepath.Join(c.root, rel)) {
		return "", false
	}
	text, err := readFile(filepath.Join(c.root, rel))
	return text, err == nil && text != "" && isText(text) && len(text) <= manifest.TemplateMax
}

func (c *converter) warnOfEnvFiles(at place, p *hostPath) {
	for _, file := range c.envFilesIn(p.rel) {
		c.warn(at, "%s is mounted with %s, and so is stored UNENCRYPTED; if it has secrets, move it out", file, p.key())
	}
}
