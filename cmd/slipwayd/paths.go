package main

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"
)

// runRoot holds what a reboot removes. It is short, because paths of sockets have at most 107 bytes.
const runRoot = "/run/slipway"

// paths are the directories of a rack on this machine.
type paths struct {
	Dir string // data, absolute
	Run string // sockets, namespaces
	Tag string // distinguishes racks on this machine
}

// locatePaths derives all paths from the data directory.
func locatePaths(dir string) (paths, error) {
	abs, err := filepath.Abs(dir)
	if err != nil {
		return paths{}, fmt.Errorf("data directory %s: %w", dir, err)
	}
	sum := sha256.Sum256([]byte(abs))
	p := paths{Dir: abs, Tag: hex.EncodeToString(sum[:4])}
	p.Run = filepath.Join(runRoot, p.Tag)
	return p, nil
}

// createPaths is locatePaths for a program that writes there: it also creates both directories.
func createPaths(dir string) (paths, error) {
	p, err := locatePaths(dir)
	if err != nil {
		return paths{}, err
	}
	for _, d := range []string{p.Dir, p.Run} {
		if err := os.MkdirAll(d, 0o711); err != nil {
			return paths{}, fmt.Errorf("directory: %w", err)
		}
	}
	return p, nil
}

func (p paths) data(name string) string { return filepath.Join(p.Dir, name) }
func (p paths) run(name string) string  { return filepath.Join(p.Run, name) }

func (p paths) containerdSocket() string { return p.run("containerd.sock") }
func (p paths) routerSocket() string     { return p.run("router.sock") }
func (p paths) shutdownSocket() string   { return p.run("shutdown.sock") }
func (p paths) namesFile() string        { return p.run("names.json") }
func (p paths) routerLog() string        { return p.data("router.log") }
func (p paths) readyFile() string        { return p.data("ready") }

// logs is the directory with the logs of processes.
func (p paths) logs() string { return filepath.Join(p.data("node"), "logs") }

// namespace and cgroup of the containers.
func (p paths) namespace() string { return "slipway-" + p.Tag }
