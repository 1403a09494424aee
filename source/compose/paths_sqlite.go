package compose

import (
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"slices"

	"github.com/compose-spec/compose-go/v2/types"

	"slipway/api/pattern"
)

// sqliteName matches the names that SQLite databases usually have.
var sqliteName = pattern.New(`(?i)\.(db3?|s3db|sqlite3?)$`)

const sqliteHeader = "SQLite format 3\x00"

// refuseSQLite reports each writable mount of a single SQLite database, and returns whether a path has one. SQLite
// commits to a journal beside the file, which would be in the container and end with it.
func (c *converter) refuseSQLite(source string, p *hostPath) (refused bool) {
	for _, s := range c.services {
		for _, v := range s.Volumes {
			if v.Type != types.VolumeTypeBind || v.Source != source || v.ReadOnly || c.databases[s.Name] != nil ||
				c.keepsDirectory(s, path.Dir(v.Target)) || !c.isSQLite(p, v.Target) {
				continue
			}
			refused = true
			c.problem(c.in(s.Name, "volumes", v.Target), "service %s: %s is mounted as a single file, so SQLite would lose "+
				"the commits in the journal beside it. %s", s.Name, p.key(), c.sqliteAdvice(s.Name, p, v.Target))
		}
	}
	return refused
}

// keepsDirectory reports whether a service has a directory in a writable mount that outlives its container.
func (c *converter) keepsDirectory(s types.ServiceConfig, dir string) bool {
	return slices.ContainsFunc(s.Volumes, func(v types.ServiceVolumeConfig) bool {
		onDisk := v.Type == types.VolumeTypeBind ||
			v.Type == types.VolumeTypeVolume && c.project.Volumes[v.Source].DriverOpts["type"] != "tmpfs"
		return onDisk && !v.ReadOnly && below(dir, v.Target)
	})
}

// isSQLite reports whether a path is a SQLite database. If it is empty or does not exist yet, its names decide.
func (c *converter) isSQLite(p *hostPath, target string) bool {
	found := c.look(p.rel)
	if found.missing || found.isFile && found.size == 0 {
		return sqliteName.MatchString(p.rel) || sqliteName.MatchString(target)
	}
	full := filepath.Join(c.root, p.rel)
	if info, err := os.Stat(full); err != nil || !info.Mode().IsRegular() {
		return false
	}
	f, err := os.Open(full)
	if err != nil {
		return false // sending it fails with a better message
	}
	defer f.Close()
	head := make([]byte, len(sqliteHeader))
	_, err = io.ReadFull(f, head)
	return err == nil && string(head) == sqliteHeader
}

// sqliteAdvice says which directory to mount instead. A directory of its own is best, because a volume over the app's
// code would hide later images.
func (c *converter) sqliteAdvice(service string, p *hostPath, target string) string {
	name := path.Base(target)
	advice := fmt.Sprintf("Move it to ./data/%s, mount ./data:/data, and let the app open /data/%[1]s", name)
	if dir := path.Dir(p.rel); dir != "." && path.Base(p.rel) == name && dataDirectory.MatchString(path.Dir(target)) {
		advice = fmt.Sprintf("Mount its directory instead: ./%s:%s", dir, path.Dir(target))
	}
	if c.memory.Volumes[p.key()] == "" {
		return advice + ". If the app only reads it, add :ro"
	}
	return advice + ". The new volume starts with the source's file, so first replace that with the live database " +
		"and its -wal file, while the app is idle: slipway ps cp " + shellWord(c.names[service]+":"+target) + " " +
		shellWord(p.key())
}

// dataDirectory matches the directories of a container that have data and no code.
var dataDirectory = pattern.New(`(?i)/(data|db|database|sqlite|storage|instance)$`)
