package images

import (
	"archive/tar"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// addLocale adds en_US.utf8, by which the official image of Postgres sorts. It is compiled from the package locales.
func addLocale(t *tar.Writer, debs []string) error {
	at := slices.IndexFunc(debs, func(deb string) bool { return strings.HasPrefix(filepath.Base(deb), "locales_") })
	if at < 0 {
		return errors.New("the package locales was not downloaded")
	}
	dir, err := os.MkdirTemp("", "slipway-locale-*")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	const name = "usr/lib/locale/en_US.utf8"
	if err := os.MkdirAll(filepath.Join(dir, name), 0o755); err != nil {
		return err
	}
	compile := exec.Command("localedef", "-i", "en_US", "-f", "UTF-8", filepath.Join(dir, name))
	compile.Env = append(os.Environ(), "I18NPATH="+filepath.Join(dir, "usr/share/i18n"))
	for _, cmd := range []*exec.Cmd{exec.Command("dpkg-deb", "-x", debs[at], dir), compile} {
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("make the locale en_US.utf8: %s: %w\n%s", cmd.Args[0], err, out)
		}
	}
	return fs.WalkDir(os.DirFS(dir), name, func(path string, e fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case e.IsDir():
			return addDir(t, path, 0o755)
		}
		return addFile(t, path, filepath.Join(dir, path), 0o644)
	})
}
