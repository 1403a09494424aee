// Package certificates keeps the certificates of a router in a directory, and chooses one for each handshake.
package certificates

import (
	"bytes"
	"crypto/sha256"
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"slipway/api"
	"slipway/internal/durable"
	"slipway/internal/writebehind"
)

const (
	// defaultName is the name of the certificate for hosts that no other certificate covers.
	defaultName = "default"
	// outsidePrefix begins the names of the certificates in a route table, which are from CAs outside the rack.
	// All others are from the rack's own CA.
	outsidePrefix = "domain."
)

// Name returns the name of a certificate of the route table. Its ID may have characters that a file name must not.
func Name(id string) string { return fmt.Sprintf("%s%x", outsidePrefix, sha256.Sum256([]byte(id))) }

// OwnName returns the name of the certificate for an app that the rack's own CA has signed. If app is "", it is
// the certificate of the rack itself, which is also for all hosts that no other one covers.
func OwnName(app api.AppName) string {
	switch app {
	case "":
		return defaultName
	case defaultName:
		return "app." + defaultName
	}
	return string(app)
}

// Directory has a file "<name>.pem" per certificate, with the chain and the key. Files are read when they change, never
// during a handshake.
type Directory struct {
	path string
	log  *slog.Logger
	set  atomic.Pointer[set]
	disk writebehind.Queue

	mu sync.Mutex

	files map[string]file // by name, with an underscore for the star of a wildcard
	// unsaved has the changes that are in use but not on the disk, by name. Reload leaves these names alone.
	unsaved map[string]*[]byte
	// chosen has the file that an app wants for a host.
	chosen   map[string]string
	sessions *tls.Config // see ShareSessions
}

// file is the last known version of a file.
type file struct {
	modified time.Time
	size     int64
	content  // the last valid one; empty if there never was one
}

// Open reads the certificates in a directory, which need not exist yet. If path is "", there are none.
func Open(path string, log *slog.Logger) *Directory {
	d := &Directory{path: path, log: log, files: make(map[string]file), unsaved: make(map[string]*[]byte)}
	d.set.Store(&set{})
	d.Reload()
	return d
}

// Reload reads the files that changed. If a file is invalid, its previous certificate stays in use.
func (d *Directory) Reload() {
	if d.path == "" {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	for name := range d.unsaved { // the disk may work again
		d.disk.Go(name, func() error { return d.save(name) })
	}
	entries, err := os.ReadDir(d.path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		d.log.Warn("certificate directory could not be read", "dir", d.path, "err", err)
		return
	}
	changed := false
	seen := make(map[string]bool, len(entries))
	for _, e := range entries {
		name, ok := strings.CutSuffix(e.Name(), ".pem")
		info, err := e.Info()
		if !ok || name == "" || err != nil || !info.Mode().IsRegular() || d.unsaved[name] != nil {
			continue
		}
		seen[name] = true
		changed = d.readLocked(name, info) || changed
	}
	for name := range d.files {
		if !seen[name] && d.unsaved[name] == nil {
			delete(d.files, name)
			changed = true
		}
	}
	if changed {
		d.useLocked()
	}
}

// readLocked reads a file if it has changed.
func (d *Directory) readLocked(name string, info fs.FileInfo) (changed bool) {
	old, known := d.files[name]
	if known && old.modified.Equal(info.ModTime()) && old.size == info.Size() {
		return false
	}
	now := file{info.ModTime(), info.Size(), old.content}
	b, err := os.ReadFile(filepath.Join(d.path, name+".pem"))
	if err == nil {
		var c content
		if c, err = parse(b); err == nil {
			now.content = c
		}
	}
	if err != nil {
		d.log.Warn("certificate could not be read", "file", name+".pem", "err", err)
	}
	d.files[name] = now
	return true
}

// Put starts to use a certificate, and writes it to the directory. It stays in use even if that fails.
func (d *Directory) Put(name string, pem []byte) error {
	base, err := d.file(name)
	if err != nil {
		return err
	}
	c, err := parse(pem)
	if err != nil {
		return api.Errorf(api.CodeInvalid, "certificate %q: %w", name, err)
	}
	return d.change(base, pem, c)
}

// Remove stops using a certificate, and deletes it from the directory.
func (d *Directory) Remove(name string) error {
	base, err := d.file(name)
	if err != nil {
		return err
	}
	return d.change(base, nil, content{})
}

// change replaces a certificate, or removes it if pem is nil. It does not wait for a disk that hangs.
func (d *Directory) change(name string, pem []byte, c content) error {
	d.mu.Lock()
	d.files[name] = file{content: c}
	if pem == nil {
		delete(d.files, name)
	}
	d.unsaved[name] = &pem
	d.useLocked()
	d.mu.Unlock()
	if err := d.disk.Do(name, func() error { return d.save(name) }); !errors.Is(err, writebehind.ErrPending) {
		return err
	}
	return nil
}

// save brings one file up to date.
func (d *Directory) save(name string) error {
	d.mu.Lock()
	pem := d.unsaved[name]
	d.mu.Unlock()
	if pem == nil {
		return nil
	}
	if err := write(filepath.Join(d.path, name+".pem"), *pem); err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.unsaved[name] == pem {
		delete(d.unsaved, name)
	}
	return nil
}

// write replaces a file, or removes it if pem is nil.
func write(path string, pem []byte) error {
	if pem == nil {
		return os.RemoveAll(path)
	}
	if old, err := os.ReadFile(path); err == nil && bytes.Equal(old, pem) {
		return nil
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	return durable.WriteFile(path, pem)
}

// Finish gives the disk a few seconds for the changes that it does not have yet.
func (d *Directory) Finish() { d.disk.Finish() }

// Keep deletes the certificates of earlier route tables that are not in this one, and uses those that apps want.
func (d *Directory) Keep(t api.RouteTable) {
	listed := make(map[string]bool, len(t.Certificates))
	for _, c := range t.Certificates {
		listed[Name(c.ID)] = true
	}
	chosen := choices(t.Routes)
	d.mu.Lock()
	if !maps.Equal(chosen, d.chosen) {
		d.chosen = chosen
		d.useLocked()
	}
	names := slices.Collect(maps.Keys(d.files))
	d.mu.Unlock()
	for _, name := range names {
		if !strings.HasPrefix(name, outsidePrefix) || listed[name] {
			continue
		}
		if err := d.change(name, nil, content{}); err != nil {
			d.log.Warn("old certificate could not be removed", "file", name+".pem", "err", err)
		}
	}
}

var validName = regexp.MustCompile(`^(\*\.)?[a-z0-9_-]+(\.[a-z0-9_-]+)*$`)

// file returns the file of a certificate, without ".pem". In file names, the star of a wildcard is an underscore.
func (d *Directory) file(name string) (string, error) {
	if d.path == "" {
		return "", api.Errorf(api.CodeInvalid, "the router keeps no certificates; set CertificateDir")
	}
	if !validName.MatchString(name) {
		return "", api.Errorf(api.CodeInvalid, "certificate name %q is not a host name", name)
	}
	return strings.Replace(name, "*", "_", 1), nil
}
