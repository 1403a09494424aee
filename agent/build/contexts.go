package build

import (
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	"slipway/internal/durable"
)

// contextKeys has the key under which the engine keeps its copy of each service's context. With the same key as in the
// last build, it requests only the files that have changed since.
//
// The engine writes these files first, and their checksums afterwards. If it dies in between, the next build finds the
// new files with the old checksums, and so takes steps with the old files from the cache. So a build takes the key
// away, and only returns it if the engine is still there. A build without a key makes a new one, and sends all files.
type contextKeys struct {
	dir string // has a file for each key
	mu  sync.Mutex
}

// take returns the key of a context. Nobody else gets it, not even after a loss of power, until it is given back.
func (k *contextKeys) take(name string) (string, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	file, fresh := filepath.Join(k.dir, name), rand.Text()
	key, err := os.ReadFile(file)
	if err != nil || len(key) != len(fresh) || !plainID.Match(key) {
		return fresh, nil //nolint:nilerr // all files are sent then
	}
	if err = os.Remove(file); err == nil {
		err = durable.SyncDir(k.dir)
	}
	if err != nil {
		return "", fmt.Errorf("take the key of the context: %w", err)
	}
	return string(key), nil
}

// giveBack keeps a key for the next build, if it can. It forgets keys that are as old as the copies that the engine
// prunes.
func (k *contextKeys) giveBack(name, key string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	_ = os.WriteFile(filepath.Join(k.dir, name), []byte(key), 0o600)
	all, _ := os.ReadDir(k.dir)
	for _, file := range all {
		if info, err := file.Info(); err == nil && time.Since(info.ModTime()) > sourceCacheKeep {
			_ = os.Remove(filepath.Join(k.dir, file.Name()))
		}
	}
}
