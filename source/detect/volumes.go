package detect

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"slipway/internal/volumename"
)

// dataDir is where an app gets a volume for SQLite.
const dataDir = "/data"

// keepSQLite gives the app a volume for its database, if the image is ours: it must let the app write there.
func (l *detector) keepSQLite(from string) bool {
	if l.own == nil {
		l.keep("data", dataDir, "SQLite", from)
	}
	return l.own == nil
}

// dataMount returns the directory for data that another platform gives the app's own image, or "". Any other volume may
// have files that the app serves.
func (l *detector) dataMount() string {
	for _, v := range l.web.Volumes {
		if dir := mountPath(v); matches(`/(?:data|db|database|sqlite)$`, dir) && !matches(`public|static`, dir) {
			return dir
		}
	}
	return ""
}

// keep gives web a volume, unless one has the directory.
func (l *detector) keep(name, dir, purpose, from string) {
	if !l.keeps(dir) {
		l.web.Volumes = append(l.web.Volumes, name+":"+dir)
		l.decide("volume "+name+", for "+purpose, from)
	}
}

// keeps reports whether a directory of web is in a volume.
func (l *detector) keeps(dir string) bool {
	return slices.ContainsFunc(l.web.Volumes, func(v string) bool { return below(dir, mountPath(v)) })
}

func mountPath(volume string) string { return volume[strings.Index(volume, ":")+1:] }

// link returns the step that moves a file into the volume for data, and leaves a link.
func link(file string) string {
	to := path.Join(dataDir, strings.ReplaceAll(strings.TrimLeft(file, "./"), "/", "-"))
	return fmt.Sprintf("RUN mkdir -p %s %s && if [ -f %[3]s ]; then mv %[3]s %[4]s; fi && ln -s %[4]s %[3]s\n",
		dataDir, path.Dir(file), file, to)
}

// writable is the step that lets an app write beside its source, as it can on other platforms: logs, caches, a build.
const writable = "RUN find . -name node_modules -prune -o -exec chown -h 1000 {} +\n"

// ownVolumes returns the step that lets a user write to the volumes: a new one is like the directory in the image.
func (l *detector) ownVolumes(user string) string {
	var dirs []string
	for _, v := range l.web.Volumes {
		dirs = append(dirs, mountPath(v))
	}
	return giveTo(user, dirs)
}

// giveTo returns the step that lets a user write to some directories.
func giveTo(user string, dirs []string) string {
	all := commandLine(dirs)
	return when(all != "", "RUN mkdir -p "+all+" && chown -R "+user+" "+all+"\n")
}

// shareVolumes gives the volumes of web, which have its database or its uploads, to the other services that are built
// from the source. A volume keeps its name, and so the data that web has in it.
func (l *detector) shareVolumes() {
	web := &l.Services[0]
	// If another platform's file says which service has which disk, that holds, unless the framework needs more.
	needed := len(l.workers) > 0 || l.sqlite
	var sharers []*Service
	for i := range l.Services[1:] {
		if s := &l.Services[i+1]; s.Image == "" && (needed || len(s.Volumes) == 0) {
			sharers = append(sharers, s)
		}
	}
	if len(sharers) == 0 {
		return
	}
	for i, v := range web.Volumes {
		if !needed && slices.ContainsFunc(l.platforms, func(e *elsewhere) bool { return slices.Contains(e.volumes, v) }) {
			continue
		}
		if !strings.Contains(v, ":") {
			v = volumename.OfPath(v) + ":" + v
		}
		name, dir, _ := strings.Cut(v, ":")
		web.Volumes[i], l.Shared = v, append(l.Shared, name)
		for _, s := range sharers {
			if !slices.ContainsFunc(s.Volumes, func(own string) bool { return mountPath(own) == dir }) {
				s.Volumes = append(s.Volumes, v)
			}
		}
	}
}

// ownKeeps reports whether the app's own image will get a volume that has a directory.
func (l *detector) ownKeeps(dir string) bool {
	return l.own != nil && (slices.ContainsFunc(l.own.volumes, func(v string) bool { return below(dir, path.Clean(v)) }) ||
		slices.ContainsFunc(l.run.mounts, func(m [2]string) bool { return below(dir, m[0]) }))
}
