package machines

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"slipway/api"
	"slipway/api/pattern"
	"slipway/cmd/slipway/shell"
)

// sumsFile lists the checksums of a release.
const sumsFile = "SHA256SUMS"

// packageName matches the packages of a release, and finds their architecture.
var packageName = pattern.New(`^slipway_.+_([a-z0-9]+)\.(deb|tar\.gz)$`)

// pack is a package on this computer.
type pack struct {
	path, sum string
	listed    bool // SHA256SUMS has confirmed the sum
}

func isDeb(path string) bool { return strings.HasSuffix(path, ".deb") }

// remoteName is its name on a machine.
func (p pack) remoteName() string {
	if isDeb(p.path) {
		return p.sum + ".deb"
	}
	return p.sum + ".tar.gz"
}

// findPackages returns the packages that --package names. Without it, they are beside this program, or in the directory
// release there.
func findPackages(named string) ([]string, error) {
	places := []string{named}
	if named == "" {
		self, err := os.Executable()
		if err == nil {
			self, err = filepath.EvalSymlinks(self)
		}
		if err != nil {
			return nil, shell.Usage("find this program: %w; name the package with --package", err)
		}
		places = []string{filepath.Join(filepath.Dir(self), "release"), filepath.Dir(self)}
	} else if info, err := os.Stat(named); err != nil {
		return nil, shell.Usage("--package: %w", err)
	} else if !info.IsDir() {
		if !info.Mode().IsRegular() || !isDeb(named) && !strings.HasSuffix(named, ".tar.gz") {
			return nil, shell.Usage("--package %s is not a .deb file, a .tar.gz file or a directory", named)
		}
		return places, nil
	}
	for _, dir := range places {
		var found []string
		entries, _ := os.ReadDir(dir) // a directory that cannot be read has no package for us
		for _, e := range entries {
			if packageName.MatchString(e.Name()) {
				found = append(found, filepath.Join(dir, e.Name()))
			}
		}
		if len(found) > 0 {
			return found, nil
		}
	}
	return nil, shell.Usage("there is no package of Slipway in %s; download a release, or build one with make release, "+
		"and name its directory with --package", places[len(places)-1])
}

// choosePackage returns the package for a machine: a deb if it has apt, and otherwise a tar. A file whose name does not
// say its architecture may be for any.
func choosePackage(paths []string, f *facts) (string, error) {
	var debs, tars, names []string
	for _, path := range paths {
		names = append(names, filepath.Base(path))
		switch found := packageName.FindStringSubmatch(filepath.Base(path)); {
		case found != nil && found[1] != f.arch:
		case isDeb(path):
			debs = append(debs, path)
		default:
			tars = append(tars, path)
		}
	}
	fit := tars
	if f.apt && len(debs) > 0 {
		fit = debs
	}
	switch {
	case len(fit) == 1:
		return fit[0], nil
	case len(fit) > 1:
		return "", api.Errorf(api.CodeInvalid, "%s: several packages fit it (%s); name one with --package", f.host,
			strings.Join(fit, ", "))
	case len(debs) > 0:
		return "", api.Errorf(api.CodeInvalid, "%s has no apt; name slipway_VERSION_linux_%s.tar.gz with --package, or the "+
			"directory of a release", f.host, f.arch)
	}
	return "", api.Errorf(api.CodeInvalid, "%s has the architecture %s, and no package is for it (%s); make release builds "+
		"them for amd64 and arm64: name its directory with --package", f.host, f.arch, strings.Join(names, ", "))
}

// readPackage computes the checksum of a package, and compares it with SHA256SUMS if that is beside it.
func readPackage(path string) (pack, error) {
	file, err := os.Open(path)
	if err != nil {
		return pack{}, shell.Usage("read the package: %w", err)
	}
	defer file.Close()
	hash := sha256.New()
	if _, err := io.Copy(hash, file); err != nil {
		return pack{}, shell.Usage("read the package: %w", err)
	}
	p, list := pack{path: path, sum: fmt.Sprintf("%x", hash.Sum(nil))}, filepath.Join(filepath.Dir(path), sumsFile)
	sums, err := shell.ReadText(list)
	if errors.Is(err, fs.ErrNotExist) {
		return p, nil
	}
	if err != nil {
		return p, shell.Usage("read the checksums: %w", err)
	}
	for line := range strings.Lines(string(sums)) {
		words := strings.Fields(strings.Replace(line, " *", " ", 1))
		if p.listed = slices.Equal(words, []string{p.sum, filepath.Base(path)}); p.listed {
			return p, nil
		}
	}
	return p, api.Errorf(api.CodeInvalid, "%s has a checksum that %s does not list for it, so it is damaged or of another "+
		"release; copy or build the release again", path, list)
}
