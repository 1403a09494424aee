package build

import (
	"fmt"
	"path"
	"regexp"
	"slices"

	"slipway/api"
)

// stripSource removes from an unpacked source what no image may contain, since `COPY . /www` would publish it: the data
// of a rack, and the .git directory unless the build asks for it. `slipway` does not send them; other clients do. It
// returns what was removed, as lines for the log.
func stripSource(source *tree, keepGit bool) (removed []string, err error) {
	if source.isRackData(".") {
		return nil, api.Errorf(api.CodeInvalid,
			"the source is the data directory of a rack, with its keys; put the app into a directory of its own")
	}
	var strip func(prefix string, dir *node)
	strip = func(prefix string, dir *node) {
		for _, base := range dir.names() {
			n, why := dir.children[base], ""
			switch {
			case base == ".git" && !keepGit:
				why = "a repository; to keep it, build with " + api.KeepGitArg + "=1 as build argument"
			case !n.mode.IsDir():
				continue
			case source.isRackData(prefix + base):
				why = "the data of a rack, with its keys"
			default:
				strip(prefix+base+"/", n)
				continue
			}
			removed = append(removed, fmt.Sprintf("left out %s: %s", prefix+base, why))
			delete(dir.children, base)
		}
	}
	strip("", source.root)
	return removed, nil
}

// isRackData reports whether a directory has the data of a rack.
func (t *tree) isRackData(name string) bool {
	return api.IsRackData(func(file string) bool {
		dir, err := t.root.resolve(path.Join(name, path.Dir(file)))
		return err == nil && dir.children[path.Base(file)] != nil
	})
}

// keepsGit reports whether a build asks for the .git directory of its source.
func keepsGit(job *Job) bool {
	if api.KeepsGit(api.KeepGitArg + "=" + job.Build.Options.Args[api.KeepGitArg]) {
		return true
	}
	return slices.ContainsFunc(job.Build.Services, func(s api.ServiceSpec) bool {
		return s.Build != nil && api.KeepsGit(s.Build.Args...)
	})
}

var noGitText = regexp.MustCompile(`not a git repository|"/\.git[^"]*": not found`)

// explainGit explains the failure of a build that needs the .git directory, which was removed.
func explainGit(err error, job *Job) error {
	if err == nil || keepsGit(job) || !noGitText.MatchString(err.Error()) {
		return err
	}
	return api.Errorf(api.CodeOf(err),
		"%w\n.git is no part of a source; keep it with %s=1 among the build arguments, or pass the version as one", err,
		api.KeepGitArg)
}
