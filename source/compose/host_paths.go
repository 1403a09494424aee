package compose

import (
	"cmp"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"slipway/api/pattern"
)

// Docker creates a directory of the host that is missing, and many files rely on that. Such a directory becomes a
// volume. Its key in the memory is its absolute path, or begins with ~ if the file says so: each user has another home.

// systemPaths have what the host itself is, as have the directories in and above them.
var systemPaths = strings.Fields(`/proc /sys /dev /run /var/run /var/lock /etc /lib /lib32 /lib64 /usr /bin /sbin /boot
	/var/lib/docker /var/lib/containerd /var/lib/containers /var/log/journal /tmp/.X11-unix`)

// commonPaths are those in which all programs of a host have their files.
var commonPaths = []string{"/tmp", "/var/tmp", "/home", "/root", "~"}

var (
	dotFile       = pattern.New(`^\.(\w+rc|gitconfig|htpasswd|htaccess|pgpass|Xauthority)$`)
	fileExtension = pattern.New(`.(\.[a-z]\w{1,5})$`)
	socketName    = pattern.New(`\.sock(et)?$|docker_engine`)
)

// below reports whether a path is a directory or in it. Both have slashes.
func below(name, dir string) bool {
	return strings.HasPrefix(name+"/", strings.TrimSuffix(dir, "/")+"/")
}

func ofSystem(name string) bool {
	return slices.Contains(commonPaths, name) ||
		slices.ContainsFunc(systemPaths, func(dir string) bool { return below(name, dir) || below(dir, name) })
}

// rooted reports whether a path means the same wherever the source is.
func rooted(name string) bool {
	return filepath.IsAbs(name) || strings.HasPrefix(name, "/") || name == "~" || strings.HasPrefix(name, "~/")
}

// noteRooted remembers how a value of a Compose file spells a path, if it begins with one that is rooted. The library
// makes all paths absolute.
func (c *converter) noteRooted(value string) {
	drive := filepath.VolumeName(value)
	name, _, _ := strings.Cut(value[len(drive):], ":")
	if name = drive + name; !rooted(name) {
		return
	}
	key, full := path.Clean(filepath.ToSlash(name)), name
	if rest, ok := strings.CutPrefix(key, "~"); ok {
		home, err := os.UserHomeDir()
		if err != nil {
			home = filepath.Join(c.dir, "~") // as the library has it
		}
		full = filepath.Join(home, rest)
	}
	if full = filepath.Clean(full); c.memory.Volumes[c.rooted[full]] == "" {
		c.rooted[full] = max(c.rooted[full], key) // ~ wins
	}
	if c.memory.Volumes[key] != "" {
		c.rooted[full] = key
	}
}

// decideOutside makes a directory outside the source a volume, or says why it cannot be one.
func (c *converter) decideOutside(source string, p *hostPath) {
	at := c.in(p.service, "volumes", p.target)
	if p.volume = c.memory.Volumes[p.host]; p.volume != "" {
		if !c.options.Upload && unlike(source) != "" {
			c.note(at, "%s stays the volume %s; the files that it has here are not sent", p.host, p.volume)
		} else {
			c.note(at, "%s stays the volume %s", p.host, p.volume)
		}
		return
	}
	if c.options.Upload && !ofSystem(p.host) {
		c.problem(at, "service %s: %s is outside the upload, so the rack cannot see whether you have files there. Mount a "+
			"named volume at %s instead, or use slipway deploy", p.service, p.host, p.target)
		return
	}
	above := c.volumeAbove(source, p.host)
	if why := c.whyNoVolume(source, p, above != ""); why != "" {
		c.problem(at, "service %s: %s is outside the source, and %s. Mount a named volume or a path in the source at %s "+
			"instead; an entry for that target in %s replaces this one", p.service, p.host, why, p.target, c.overrideName())
		return
	}
	p.volume, p.added = cmp.Or(above, c.freeVolume(strings.TrimPrefix(p.host, "~"))), true
	c.memory.Volumes[p.host] = p.volume
	what := "which starts EMPTY on the rack, and is not that directory of any machine"
	if above != "" {
		what = "which starts EMPTY on the rack, in that of the directory above"
	}
	c.warn(at, "%s becomes the volume %s, %s. %s", p.host, p.volume, what, c.howToBring(p))
}

// howToBring returns advice with the command that copies a directory into its volume.
func (c *converter) howToBring(p *hostPath) string {
	if p.writer == "" {
		return "No service writes to it directly"
	}
	from := shellWord(p.host + "/") // the slash follows a link
	if rest, ok := strings.CutPrefix(p.host, "~/"); ok {
		from = "~/" + shellWord(rest+"/")
	}
	return "If you have files for it on another machine, deploy and run there: slipway ps cp " + from + " " +
		shellWord(c.names[p.writer]+":"+path.Clean(p.writes)) + " -a " + cmp.Or(c.options.App, "APP")
}

var plainWord = pattern.New(`^[\w./:@%+=,-]+$`)

func shellWord(word string) string {
	if plainWord.MatchString(word) {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}

// volumeAbove returns the place of a path in the volume of the nearest directory above it that has one, or "".
func (c *converter) volumeAbove(source, key string) string {
	for rest := ""; filepath.Dir(source) != source; {
		rest, source, key = "/"+filepath.Base(source)+rest, filepath.Dir(source), path.Dir(key)
		for _, name := range []string{c.rooted[source], key, filepath.ToSlash(source)} {
			if volume := c.memory.Volumes[name]; volume != "" && rooted(name) {
				return volume + rest
			}
		}
	}
	return ""
}

// whyNoVolume returns what an empty volume would lack of a path outside the source, or "". inVolume says that a
// directory above it is one.
func (c *converter) whyNoVolume(source string, p *hostPath, inVolume bool) string {
	if ofSystem(p.host) {
		return ofTheHost
	}
	real, _ := filepath.EvalSymlinks(source) // "" if it is missing
	switch {
	case real != "" && ofSystem(filepath.ToSlash(real)):
		return ofTheHost
	case slices.Contains(c.memory.Files, p.host):
		return "it was in the source of an earlier deployment, whose release has its files"
	case unlike(source) != "":
		return unlike(source)
	case real == "" && looksLikeFile(p):
		return "looks like one file, which a volume cannot be; if it is a directory, create it"
	case real == "" && p.required:
		return "does not exist, and create_host_path is false"
	case !inVolume && !c.writtenBelow(source) && !c.amongVolumes(source, p):
		return "is only read, so a volume would stay empty"
	}
	return ""
}

// amongVolumes reports whether a path is in a directory that the app has for its data: one without files, in which a
// service writes. Then what would fill the path is an optional service, and not the user. /mnt and /srv are nobody's.
func (c *converter) amongVolumes(source string, p *hostPath) bool {
	dir, key := filepath.Dir(source), path.Dir(p.host)
	return !ofSystem(key) && path.Dir(key) != "/" && c.writtenBelow(dir) && unlike(dir) == ""
}

func (c *converter) writtenBelow(dir string) bool {
	for source, p := range c.paths {
		if p.written && below(filepath.ToSlash(source), filepath.ToSlash(dir)) {
			return true
		}
	}
	return false
}

func looksLikeFile(p *hostPath) bool {
	name, target := path.Base(p.host), path.Base(p.target)
	if m := fileExtension.FindStringSubmatch(name); m != nil && strings.HasSuffix(target, m[1]) {
		return true
	}
	return slices.ContainsFunc([]string{name, target}, func(name string) bool {
		return fileName.MatchString(name) || dataFile.MatchString(name) || dotFile.MatchString(name)
	})
}

// unlike returns how a path differs from a directory that is missing or has no files, or "".
func unlike(source string) (why string) {
	if _, err := os.Lstat(source); os.IsNotExist(err) {
		return ""
	}
	switch info, err := os.Stat(source); {
	case err != nil:
		return "cannot be read here, so it may have files"
	case !info.IsDir():
		return "is not a directory, which a volume is"
	}
	err := fs.WalkDir(os.DirFS(source), ".", func(_ string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() && !placeholder.MatchString(d.Name()) {
			why = "has files, which the rack would not have"
			return fs.SkipAll
		}
		return err
	})
	if err != nil {
		return "cannot be read here, so it may have files"
	}
	return why
}

// noteApart reports each volume that lacks a directory which Docker would show in it.
func (c *converter) noteApart() {
	for _, dir := range sortedKeys(c.paths) {
		for _, s := range c.services {
			for _, v := range s.Volumes {
				if c.paths[dir].volume != "" && v.Type == types.VolumeTypeBind && v.Source != dir &&
					below(filepath.ToSlash(v.Source), filepath.ToSlash(dir)) {
					c.checkInside(dir, s.Name, v)
				}
			}
		}
	}
}

// checkInside reports a mount of a service whose files are not in the volume of the directory dir above it. It refuses
// a new volume that is there to show them, because the rack cannot move data that an earlier deployment has placed.
func (c *converter) checkInside(dir, service string, v types.ServiceVolumeConfig) {
	outer, inner := c.paths[dir], c.paths[v.Source]
	at := c.in(outer.service, "volumes", outer.target)
	isNew := outer.added && !below(filepath.ToSlash(c.dir), filepath.ToSlash(dir))
	d := c.databases[service]
	switch database := d != nil && d.holdsData(v); {
	case database && isNew && outer.writer == "":
		c.problem(at, "service %s: the volume of %s would not have the data of %s, which was deployed as a resource, and "+
			"which the rack backs up. Mount only the other directories in it", outer.service, outer.key(), service)
	case database:
		c.warn(at, "the volume of %s does not have the data of the resource %s", outer.key(), service)
	case inner == nil || inner.volume == "" || below(inner.volume, outer.volume):
	case isNew && slices.ContainsFunc(outer.users, func(user string) bool { return !slices.Contains(inner.users, user) }):
		c.problem(at, "the volume of %s would not have the files of %s, which was deployed before it, and stays the "+
			"volume %s. Mount %[2]s too, in each service that mounts %[1]s", outer.key(), inner.key(), inner.volume)
	default:
		c.warn(at, "the volume of %s does not have the files of %s, which was deployed before it, and stays "+
			"the volume %s", outer.key(), inner.key(), inner.volume)
	}
}
