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
// caller unlocks it, others wait: what one makes, the next ones find.
func Images(link string) (unlock func(), err error) {
	dir, err := imagesDir()
	if err != nil {
		return nil, err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	if err := os.Symlink(dir, link); err != nil && !errors.Is(err, fs.ErrExist) { // from an earlier call
		return nil, err
	}
	return lock(dir)
}

// imagesDir returns a different directory for each version of the code that makes images.
func imagesDir() (string, error) {
	if dir := os.Getenv(GuestVariable); dir != "" {
		return filepath.Join(dir, GuestImages), nil
	}
	root, err := root()
	if err != nil {
		return "", err
	}
	sources, _ := filepath.Glob(filepath.Join(root, "cmd/slipwayd/images/*.go")) // the pattern is well formed
	sum := sha256.New()
	for _, file := range sources {
		b, err := os.ReadFile(file)
		if err != nil {
			return "", err
		}
		sum.Write(b)
	}
	user, err := os.UserCacheDir()
	if err != nil {
		user = filepath.Join(root, "bin")
	}
	return filepath.Join(user, "slipway", fmt.Sprintf("tests-%.4x", sum.Sum(nil))), nil
}
