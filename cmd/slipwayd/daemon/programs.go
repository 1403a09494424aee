package daemon

import (
	"fmt"
	"os"
	"path/filepath"
)

// InitProgram returns the path of tini from Debian's package; "" if it is not installed.
func InitProgram() string {
	const tini = "/usr/bin/tini-static"
	if _, err := os.Stat(tini); err != nil {
		return ""
	}
	return tini
}

// SystemSocket is the socket of a machine's own containerd.
const SystemSocket = "/run/containerd/containerd.sock"

// The values of --containerd besides the path of a socket.
const (
	ContainerdAuto = "auto" // the machine's if it runs, our own otherwise
	ContainerdOwn  = "own"
)

// Sliplog returns the path of the log writer, which is in the directory of this program.
func Sliplog() (string, error) {
	self, err := os.Executable()
	if err != nil {
		return "", fmt.Errorf("find this program: %w", err)
	}
	path := filepath.Join(filepath.Dir(self), "sliplog")
	if _, err := os.Stat(path); err != nil {
		return "", fmt.Errorf("find the log writer beside %s: %w; build it with: make build", self, err)
	}
	return path, nil
}
