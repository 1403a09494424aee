package commands

import (
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"slipway/source/detect"
)

// nameApp gives the app a name, if that of its directory cannot be one, such as My_App.
func (s CLI) nameApp(root *os.Root, dir string, doc *written) {
	const file = ".slipway/app"
	unnamed := *s.Shell
	unnamed.AppFlag = ""
	if _, err := unnamed.AppIn(dir); err == nil {
		return
	}
	abs, err := filepath.Abs(dir)
	name := cmp.Or(s.AppFlag, detect.Name(filepath.Base(abs)))
	if err == nil && name != "" && root.MkdirAll(filepath.Dir(file), 0o755) == nil &&
		create(root, file, name+"\n") == nil {
		doc.Wrote = append(doc.Wrote, file)
		doc.Decisions = append(doc.Decisions, detect.Decision{
			What: "the app is named " + name, From: fmt.Sprintf("%s cannot be a name", filepath.Base(abs)),
		})
		return
	}
	doc.Checks = append(doc.Checks, "the directory cannot give the app its name: write one into "+file+", or use -a")
}

// holds reports whether something is true of the files in a directory.
func holds(dir string, of func(fs.FS) bool) bool {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return false
	}
	defer root.Close()
	return of(root.FS())
}
