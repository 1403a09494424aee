package upload

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"github.com/moby/patternmatcher/ignorefile"

	"slipway/api"
	"slipway/internal/textfile"
)

// The limits of an ignore list. The server itself packs the source, with memory for each pattern in each directory.
const (
	ignoreMax   = 64 * api.KiB
	patternsMax = 1000
)

// checkIgnores refuses an upload with an ignore list that is too large.
func checkIgnores(dir string) error {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	return fs.WalkDir(root.FS(), ".", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(name, ".dockerignore") {
			return err
		}
		if err := checkIgnore(root, name); err != nil {
			return fmt.Errorf("%.200q: %w", name, err)
		}
		return nil
	})
}

func checkIgnore(root *os.Root, name string) error {
	const advice = "make it shorter, or use slipway deploy"
	info, err := root.Stat(name)
	switch {
	case err != nil || !info.Mode().IsRegular():
		return nil //nolint:nilerr // it cannot be read as a list either
	case api.Bytes(info.Size()) > ignoreMax:
		return fmt.Errorf("it is larger than %s; %s", ignoreMax, advice)
	}
	text, err := root.ReadFile(name)
	if err != nil {
		return err
	}
	text = textfile.Decode(text)
	patterns, err := ignorefile.ReadAll(bytes.NewReader(text))
	if len(patterns) > patternsMax {
		return fmt.Errorf("it has more than %d patterns; %s", patternsMax, advice)
	}
	return err
}
