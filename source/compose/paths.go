package compose

import (
	"cmp"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"slipway/api"
	"slipway/api/pattern"
	"slipway/source/gitfiles"
)

// hostPath is a path that services mount. It is either files of the release or a volume.
type hostPath struct {
	rel      string   // from the source; "" if it is outside
	host     string   // as the file spells it, if that is absolute or begins with ~
	required bool     // Docker would not create it
	volume   string   // its name, and perhaps a directory in it; "" for files
	written  bool     // a service may write to it
	empty    bool     // it is a volume that nothing can fill
	added    bool     // this deployment makes it a volume
	users    []string // the services that mount it, without resources
	// The first mount of it, for messages.
	service, target string
	// A mount of it that is not read-only, if one is.
	writer, writes string
}

// key is the name of the path in the memory and in messages.
func (p *hostPath) key() string {
	if p.rel == "" {
		return p.host
	}
	return strings.TrimSuffix("./"+p.rel, "/.")
}

// What the names of paths and files tell. They lead to warnings and refusals, never to the loss of data.
var (
	settingsPath = pattern.New(`^/(usr/local/)?etc/|\.d$`)
	dataFile     = pattern.New(`(?i)\.(db|sqlite3?|rdb|aof|mv\.db)$|^(PG_VERSION|ibdata1|WiredTiger|acme\.json)$`)
	placeholder  = pattern.New(`(?i)^(\.(git)?keep|\.gitignore|\.DS_Store|readme(\.\w+)?)$`)
	fileName     = pattern.New(`(?i)^\w+file$|^\.env$|\.(conf|cfg|cnf|ini|ya?ml|json|toml|xml|sh|sql|py|php|js|rb|` +
		`env|pem|crt|key|txt|html|css|properties|template|db|sqlite3?)$`)
)

// harmless are the paths of the host that many files mount, to get its time zone.
var harmless = []string{"/etc/localtime", "/etc/timezone"}

// isNull reports whether a path is /dev/null, which Compose files name in the place of an optional file.
func isNull(source string) bool {
	return filepath.ToSlash(strings.TrimPrefix(source, filepath.VolumeName(source))) == "/dev/null"
}

// findPaths decides what becomes of each path that is mounted.
func (c *converter) findPaths() {
	for _, s := range c.services {
		for _, v := range s.Volumes {
			if d := c.databases[s.Name]; v.Type == types.VolumeTypeBind && !isNull(v.Source) &&
				(d == nil || !d.holdsData(v)) {
				v.ReadOnly = v.ReadOnly || d != nil // a resource writes only to its data
				c.findPath(s.Name, v)
			}
		}
	}
	for _, source := range sortedKeys(c.paths) { // a directory comes before what is in it
		if p := c.paths[source]; p.rel == "" {
			c.decideOutside(source, p)
		} else if !c.refuseSQLite(source, p) {
			c.decide(p)
			c.rememberRooted(p)
		}
	}
	c.noteApart()
}

func (c *converter) findPath(service string, v types.ServiceVolumeConfig) {
	at, host := []string{"volumes", v.Target}, c.rooted[v.Source]
	rel, err := c.inside(v.Source)
	if written := c.short(v.Source); filepath.IsLocal(written) && c.memory.Volumes["./"+written] != "" {
		rel, err = written, nil // even if it is a link now
	}
	if volume := c.memory.Volumes[host]; volume != "" && c.memory.Volumes[(&hostPath{rel: rel}).key()] != volume ||
		strings.HasPrefix(host, "~") && strings.HasPrefix(rel, "~") { // the library leaves ~ if there is no home
		rel, err = "", nil
	}
	switch {
	case slices.Contains(harmless, filepath.ToSlash(v.Source)):
		c.note(place{}, "no effect: the mount of the host's time zone; processes have that of their image, or set TZ")
	case err != nil && socketName.MatchString(v.Source):
		c.refuse(service, at, "the socket "+v.Source, "a rack has no Docker, and "+ofTheHost)
	case err != nil && strings.HasPrefix(v.Source, c.root+string(filepath.Separator)):
		c.problem(c.in(service, at...), "service %s: %v", service, err)
	case err != nil && host == "":
		c.problem(c.in(service, at...), "service %s: %s is outside the source, and %s. Mount a named volume or a path in "+
			"the source at %s instead; an entry for that target in %s replaces this one", service, c.short(v.Source), ofTheHost,
			v.Target, c.overrideName())
	default:
		if c.paths[v.Source] == nil {
			c.paths[v.Source] = &hostPath{rel: rel, host: host, service: service, target: v.Target}
		}
		c.paths[v.Source].add(service, v)
		if c.databases[service] == nil {
			c.paths[v.Source].users = appendNew(c.paths[v.Source].users, service)
		}
	}
}

// add notes a mount of the path.
func (p *hostPath) add(service string, v types.ServiceVolumeConfig) {
	p.written = p.written || !v.ReadOnly
	p.required = p.required || v.Bind != nil && !bool(v.Bind.CreateHostPath)
	if p.writer == "" && !v.ReadOnly {
		p.writer, p.writes = service, v.Target
	}
}

// rememberRooted keeps what became of a path in the source also under its absolute name, if the file has that. For
// the next user it may be outside the source, and must not become a new volume.
func (c *converter) rememberRooted(p *hostPath) {
	switch {
	case p.host == "" || p.empty:
	case p.volume != "":
		c.memory.Volumes[p.host] = p.volume
	default:
		c.memory.Files = appendNew(c.memory.Files, p.host)
	}
}

// decide makes a path a volume if a service may write to it, and otherwise files of the release. A volume stays one.
func (c *converter) decide(p *hostPath) {
	at, found := c.in(p.service, "volumes", p.target), c.look(p.rel)
	wasFiles := slices.Contains(c.memory.Files, p.key())
	p.volume = c.memory.Volumes[p.key()]
	switch above := c.placeAbove(p, found); {
	case p.volume != "":
		c.keepVolume(at, p, found)
	case found.missing && (wasFiles || fileName.MatchString(path.Base(p.rel))):
		c.reportMissing(at, p)
	case !p.written && (wasFiles || above == "" && (found.isFile || found.fits() || found.tracked)):
		c.memory.Files = appendNew(c.memory.Files, p.key())
	default:
		if why, remedy := c.whyNotKept(p, found, wasFiles); why != "" {
			c.problem(c.in(p.writer, "volumes", p.writes), "service %s: what it writes to %s cannot be kept, because %s. "+
				"If it only reads there, add :ro; otherwise, %s", p.writer, p.key(), why, remedy)
			return
		}
		c.newVolume(at, p, found, above)
	}
}

func (c *converter) reportMissing(at place, p *hostPath) {
	c.problem(at, "service %s: %s does not exist; create it, or get it from whoever has deployed this app", p.service, p.key())
}

func (c *converter) noteVolume(at place, p *hostPath, hasFiles bool) {
	switch {
	case p.empty:
		c.note(at, "%s has no files, and no service writes to it", p.key())
	case hasFiles:
		c.warn(at, "%s becomes the volume %s, and its files are NOT sent. To bring them, deploy and run: slipway ps cp %s %s",
			p.key(), p.volume, shellWord(p.key()), shellWord(c.names[cmp.Or(p.writer, p.service)]+":"+
				path.Clean(cmp.Or(p.writes, p.target))))
	default:
		c.note(at, "%s becomes the volume %s", p.key(), p.volume)
	}
}

// forgetEmpty lets a directory that is only read become files of the release once it has some. Its volume can have no
// data, unless a service writes to a directory in it.
func (c *converter) forgetEmpty() {
	volumes := slices.Collect(maps.Values(c.memory.Volumes))
	for _, p := range c.paths {
		if p.empty && !slices.ContainsFunc(volumes, func(v string) bool { return strings.HasPrefix(v, p.volume+"/") }) {
			delete(c.memory.Volumes, p.key())
		}
	}
}

// content describes a directory.
type content struct {
	files           int // without placeholders
	size            api.Bytes
	missing, isFile bool
	unreadable      bool // as what a container has written often is
	tracked         bool // git has some of the files
	ignored         bool // .gitignore lists all of them, and git has none
}

// fits reports whether it has files, and a release can hold them.
func (c content) fits() bool {
	return c.files > 0 && !c.unreadable && c.size <= api.ConfigBytesMax && c.files <= api.ConfigFilesMax
}

// look describes a path of the source. It does not count beyond what a release could hold.
func (c *converter) look(rel string) content {
	if known, ok := c.contents[rel]; ok {
		return known
	}
	full := filepath.Join(c.root, rel)
	found := content{missing: !exists(full), isFile: exists(full) && !isDir(full), ignored: true}
	err := filepath.WalkDir(full, func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case found.files > api.ConfigFilesMax:
			return fs.SkipAll
		case d.IsDir() && d.Name() == ".git":
			return fs.SkipDir
		case d.IsDir() || !found.isFile && placeholder.MatchString(d.Name()):
			return nil
		}
		if info, err := d.Info(); err == nil {
			found.size += api.Bytes(info.Size())
		}
		found.files++
		found.ignored = found.ignored && c.gitStatus(c.short(name)) == gitfiles.Ignored
		return nil
	})
	if found.unreadable = err != nil && !found.missing; found.unreadable {
		found.files++
	}
	found.tracked = found.files > 0 && (c.options.Committed || c.gitLists(rel, "--cached"))
	found.ignored = found.ignored && !found.tracked
	// Git also knows the rules above the source. A repository that ignores the Compose file too is not that of the app.
	if found.files > 0 && c.gitLists(c.files[0].name, "--cached", "--others") {
		found.ignored = !c.gitLists(rel, "--cached", "--others")
	}
	c.contents[rel] = found
	return found
}

// gitLists reports whether git has files at a path that it does not ignore, other than placeholders.
func (c *converter) gitLists(rel string, which ...string) bool {
	if c.options.Git == nil {
		return false
	}
	out, err := c.options.Git(slices.Concat([]string{"--literal-pathspecs", "ls-files", "-z", "--exclude-standard"}, which,
		[]string{"--", rel})...)
	return err == nil && slices.ContainsFunc(strings.Split(out, "\x00"), func(name string) bool {
		return name != "" && !placeholder.MatchString(path.Base(name))
	})
}

func isDir(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

var notInVolume = pattern.New(`[^A-Za-z0-9_.-]+`)

// freeVolume returns a name for a new volume. wanted is the name of a named volume, or a path.
func (c *converter) freeVolume(wanted string) string {
	base := strings.Trim(notInVolume.ReplaceAllString(wanted, "-"), "_.-")
	if base = base[:min(len(base), 58)]; base == "" {
		base = "files"
	}
	taken := func(name string) bool {
		for _, volume := range c.memory.Volumes {
			if other, _, _ := strings.Cut(volume, "/"); strings.EqualFold(other, name) {
				return true
			}
		}
		return slices.ContainsFunc(sortedKeys(c.databases), func(s string) bool { return c.names[s] == name })
	}
	name := base
	for n := 2; taken(name); n++ {
		name = base + "-" + strconv.Itoa(n)
	}
	return name
}
