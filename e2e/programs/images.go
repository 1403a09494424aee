package programs

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// Images makes link lead to a directory with the layers of base images, which all tests of this user share. Until the
// caller unlocks it, others wait: what one makes, the next ones find. Each version of the code that makes images has a
// directory of its own.
func Images(link string) (unlock func(), err error) {
	root, err := root()
	if err != nil {
		return nil, err
	}
	sources, _ := filepath.Glob(filepath.Join(root, "cmd/slipwayd/images/*.go")) // the pattern is well formed
	sum := sha256.New()
	for _, file := range sources {
		b, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		sum.Write(b)
	}
	user, err := os.UserCacheDir()
	if err != nil {
		user = filepath.Join(root, "bin")
	}
	dir := filepath.Join(user, "slipway", fmt.Sprintf("tests-%.4x", sum.Sum(nil)))
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	if err := os.Symlink(dir, link); err != nil && !errors.Is(err, fs.ErrExist) { // from an earlier call
		return nil, err
	}
	return lock(dir)
}
