package peers

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"

	"slipway/e2e/await"
	"slipway/e2e/need"
)

// Docker is a dockerd. It publishes ports with its proxy.
type Docker struct {
	*Machine
	socket string
}

// StartDocker starts dockerd without its firewall, and waits until it answers.
func (m *Machine) StartDocker() *Docker {
	m.t.Helper()
	return m.startDocker(false)
}

// StartWholeDocker is StartDocker with the firewall, which the resolver and the networks of Compose need.
func (m *Machine) StartWholeDocker() *Docker {
	m.t.Helper()
	wrapper := m.write("iptables", fmt.Sprintf("#!/bin/sh\nlibs=%s/usr/lib/$(uname -m)-linux-gnu\n"+
		"LD_LIBRARY_PATH=$libs XTABLES_LIBDIR=$libs/xtables exec iptables-legacy \"$@\"\n", dockerDir(m.t)))
	if err := os.Chmod(wrapper, 0o700); err != nil {
		m.t.Fatal(err)
	}
	m.env[0] += ":" + m.Dir() // PATH
	return m.startDocker(true)
}

func (m *Machine) startDocker(firewall bool) *Docker {
	m.t.Helper()
	d := &Docker{m, "unix://" + m.Dir() + "/docker.sock"}
	m.daemon(dockerDir(m.t)+"/usr/sbin/dockerd", "--config-file", m.write("docker.json", fmt.Sprintf(
		`{"hosts": [%q], "data-root": %q, "deprecated-key-path": %q, "iptables": %t, "ip-masq": false,
		"init-path": "/usr/bin/tini-static"}`,
		d.socket, m.Dir()+"/docker", m.Dir()+"/docker.key", firewall)))
	await.For(m.t, "an answer of dockerd", time.Minute, func() (string, bool) {
		out, err := d.Run("version")
		return out, err == nil
	})
	return d
}

// Run runs the CLI of Docker, and returns what it prints.
func (d *Docker) Run(args ...string) (string, error) {
	return d.run(dockerDir(d.t)+"/usr/bin/docker", append([]string{"--host", d.socket}, args...)...)
}

// Must is Run for a command that has to succeed. It trims the output.
func (d *Docker) Must(args ...string) string {
	d.t.Helper()
	out, err := d.Run(args...)
	if err != nil {
		d.t.Fatalf("docker %s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return strings.TrimSpace(out)
}

// Compose runs Docker Compose for the project in a directory, and returns what it prints.
func (d *Docker) Compose(dir string, args ...string) (string, error) {
	program := need.Conda(d.t, "docker-compose=2.40.1") + "/bin/docker-compose"
	args = append([]string{"DOCKER_HOST=" + d.socket, program, "--progress", "quiet", "--project-directory", dir}, args...)
	return d.run("env", args...)
}

// Version returns the version of dockerd, without the suffix of the distribution.
func (d *Docker) Version() string {
	d.t.Helper()
	version, _, _ := strings.Cut(d.Must("version", "--format", "{{.Server.Version}}"), "+")
	return version
}

// Load gives Docker an image, through a file.
func (d *Docker) Load(tag string, image v1.Image) {
	d.t.Helper()
	file := filepath.Join(d.Dir(), "image.tar")
	ref, err := name.NewTag(tag)
	if err == nil {
		image, err = withGzip(image)
	}
	if err == nil {
		err = tarball.WriteToFile(file, ref, image)
	}
	if err != nil {
		d.t.Fatal(err)
	}
	d.Must("load", "--input", file)
}

// withGzip returns an image in one layer that is compressed with gzip. Debian's Docker reads no zstd.
func withGzip(image v1.Image) (v1.Image, error) {
	config, err := image.ConfigFile()
	if err != nil {
		return nil, err
	}
	layer, err := tarball.LayerFromOpener(func() (io.ReadCloser, error) { return mutate.Extract(image), nil })
	if err != nil {
		return nil, err
	}
	bare, err := mutate.ConfigFile(empty.Image, &v1.ConfigFile{
		Architecture: config.Architecture, OS: config.OS, Config: config.Config, RootFS: v1.RootFS{Type: "layers"},
	})
	if err != nil {
		return nil, err
	}
	return mutate.AppendLayers(bare, layer)
}
