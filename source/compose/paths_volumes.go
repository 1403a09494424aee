package compose

import (
	"path"
	"slices"
	"strings"
)

// syncMode says when the source's files at a path are copied into its volume.
type syncMode string

const (
	// syncAlways is for a path that the app cannot do without. If it is missing or too large, the deployment is refused.
	syncAlways syncMode = "always"
	// syncIfSource is for a directory that may also hold the data of a local run; see content.isSource.
	syncIfSource syncMode = "if-source"
	// syncOnce is for a volume that starts with the files and never gets later ones. No new volume has this mode. It is
	// the empty string because version 0.6.0 understands that too.
	syncOnce syncMode = ""
)

// syncedName is where a volume has the files of the source, so that the rack's record of them is not in the mount.
const syncedName = "files"

// isSource reports whether the files of a directory belong to the source, and are not local data.
func (c content) isSource() bool { return c.fits() && !c.ignored }

func volumeName(place string) string {
	name, _, _ := strings.Cut(place, "/")
	return name
}

// newVolume gives a path a volume, or its place in that of a directory above it.
func (c *converter) newVolume(at place, p *hostPath, found content, above string) {
	wasFiles := slices.Contains(c.memory.Files, p.key())
	needed := found.isFile || wasFiles || p.rel == "."
	p.volume, p.added = c.freeVolume(p.rel), true
	switch {
	case above != "":
		p.volume = above
	case c.formerPath(p.volume) != "": // the files must stay at their place in the volume
		old := c.formerPath(p.volume)
		_, inside, _ := strings.Cut(c.memory.Volumes[old], "/")
		p.volume = path.Join(p.volume, inside)
		if mode := c.memory.Synced[old]; mode != "" {
			c.memory.Synced[p.key()] = mode
		}
	case !p.written:
	case needed:
		p.volume += "/" + syncedName
		c.memory.Synced[p.key()] = syncAlways
	case found.isSource():
		p.volume += "/" + syncedName
		c.memory.Synced[p.key()] = syncIfSource
	default:
		c.memory.Synced[p.key()] = syncIfSource
	}
	c.memory.Volumes[p.key()] = p.volume
	c.memory.Files = slices.DeleteFunc(c.memory.Files, func(key string) bool { return key == p.key() })
	if wasFiles {
		c.warn(at, "from this deployment on, %s keeps what is written to it. It starts with the source's files, without "+
			"any changes that the running process has made to its copy", p.key())
	}
	if c.isSent(p) {
		c.noteSent(at, p, "becomes")
		return
	}
	c.data = appendNew(c.data, p.rel)
	p.empty = !p.written && found.files == 0 && above == ""
	c.noteVolume(at, p, found.files > 0)
}

// recoverSyncMode repairs the memory of a release that a 0.4 CLI deployed. That CLI dropped Synced, but a path's place
// in its volume still shows it. recall cannot do this, because the mode depends on what is in the source.
func (c *converter) recoverSyncMode(p *hostPath, found content) {
	name := volumeName(p.volume)
	_, known := c.memory.Synced[p.key()]
	if known || p.volume != name+"/"+syncedName || c.memory.ownerOf(name) != p.key() {
		return
	}
	c.memory.Synced[p.key()] = syncIfSource
	if found.isFile || p.rel == "." {
		c.memory.Synced[p.key()] = syncAlways
	}
}

// keepVolume handles a path that already has a volume.
func (c *converter) keepVolume(at place, p *hostPath, found content) {
	c.recoverSyncMode(p, found)
	switch {
	case found.missing && c.memory.Synced[p.key()] == syncAlways:
		c.reportMissing(at, p)
	case c.isSent(p):
		c.noteSent(at, p, "stays")
	default:
		c.data = appendNew(c.data, p.rel)
		say := c.note
		if !found.ignored {
			say = c.warn
		}
		if found.files > 0 {
			say(at, "%s stays the volume %s; the files that it has here are not sent", p.key(), p.volume)
		}
	}
}

func (c *converter) noteSent(at place, p *hostPath, verb string) {
	c.warnOfEnvFiles(at, p)
	if _, sync := c.sourceOf(p.volume); sync == "" {
		c.warn(at, "%s %s the volume %s, which starts with its files; later deployments do not change them",
			p.key(), verb, p.volume)
		return
	}
	c.note(at, "%s %s the volume %s, which keeps what is written; each deployment copies the source's changes into it",
		p.key(), verb, volumeName(p.volume))
}

// isSent reports whether the source's files at a path go into its volume.
func (c *converter) isSent(p *hostPath) bool {
	rel, _ := c.sourceOf(p.volume)
	return rel != "" && !c.look(p.rel).missing
}

// sourceOf returns the path whose files this deployment sends to a volume; "" for none. sync is as in the manifest.
func (c *converter) sourceOf(volume string) (rel, sync string) {
	for _, key := range sortedKeys(c.memory.Synced) {
		name, inside, _ := strings.Cut(c.memory.Volumes[key], "/")
		if name != volumeName(volume) {
			continue
		}
		rel, err := c.inside(absolute(c.root, key))
		if err != nil {
			continue
		}
		switch found, mode := c.look(rel), c.memory.Synced[key]; {
		case found.missing, found.isFile && inside == "":
		case mode == syncOnce && found.fits():
			return rel, ""
		case mode == syncAlways, mode == syncIfSource && found.isSource():
			return rel, path.Clean(inside)
		}
	}
	return "", ""
}

// writeSource writes which files of the source a volume gets.
func (c *converter) writeSource(volume string) {
	t := c.top.Table("volumes").Table(volumeName(volume))
	rel, sync := c.sourceOf(volume)
	if rel != "" {
		t.Text("config", c.config(rel, "file", rel))
	}
	if sync != "" {
		t.Text("sync", sync)
	}
}

// placeAbove returns the place of a path in the volume of a directory above it. It is "" if there is no such volume, or
// if the path has files of the source that would not get there.
func (c *converter) placeAbove(p *hostPath, found content) string {
	needsFiles := found.isFile || slices.Contains(c.memory.Files, p.key()) ||
		found.files > 0 && (!p.written || found.isSource())
	for above := p.rel; above != "."; {
		above = path.Dir(above)
		volume := c.memory.Volumes[(&hostPath{rel: above}).key()]
		if volume == "" {
			continue
		}
		if _, sync := c.sourceOf(volume); sync != "" || !needsFiles {
			return volume + "/" + strings.TrimPrefix(p.rel, above+"/")
		}
	}
	return ""
}

// whyNotKept returns why a writable path with files cannot become a volume, or "", and what to do about it.
func (c *converter) whyNotKept(p *hostPath, found content, wasFiles bool) (why, remedy string) {
	switch {
	case !found.isFile && !found.isSource() && !wasFiles:
	case slices.ContainsFunc(p.users, func(name string) bool { return isGlobal(c.project.Services[name]) }):
		return "a service that runs on every node cannot share a volume", "remove mode: global"
	case wasFiles && !c.joinUsers(p, found):
		return "its services already have separate volumes, which cannot be joined",
			"give each service a directory of its own"
	}
	return "", ""
}

// joinUsers puts the services that mount a path into one group, unless they have data in several. The rack keeps the
// volumes of a group together, and would refuse the deployment.
func (c *converter) joinUsers(p *hostPath, found content) bool {
	members := []string{p.key()}
	if above := c.placeAbove(p, found); above != "" {
		rel, _ := c.sourceOf(above)
		members = append(members, (&hostPath{rel: rel}).key())
	}
	for _, user := range p.users {
		members = append(members, c.names[user])
	}
	var withData []string
	g := c.memory.groups
	for service, has := range c.memory.hasVolumes {
		if has && slices.ContainsFunc(members, func(member string) bool { return g.of(member) == g.of(service) }) {
			withData = appendNew(withData, g.of(service))
		}
	}
	if len(withData) > 1 {
		return false
	}
	for _, member := range members {
		g.join(member, p.key())
	}
	return true
}

// groups is a union-find structure of names.
type groups map[string]string

func (g groups) of(name string) string {
	for g[name] != "" {
		name = g[name]
	}
	return name
}

func (g groups) join(a, b string) {
	if g.of(a) != g.of(b) {
		g[g.of(a)] = g.of(b)
	}
}
