package peers

import (
	"context"
	"net"
	"net/http"
	"slices"
)

// Build builds an image from a directory, with BuildKit.
func (d *Docker) Build(tag, dir string) {
	d.t.Helper()
	cmd := d.command(d.t.Context(), dockerDir(d.t)+"/usr/bin/docker", "--host", d.socket, "build", "--tag", tag, dir)
	cmd.Env = append(slices.Clip(cmd.Env), "DOCKER_BUILDKIT=1")
	if out, err := cmd.CombinedOutput(); err != nil {
		d.t.Fatalf("docker build: %v\n%s", err, out)
	}
}

// Inside returns a client that sends its requests from the host, and so reaches the addresses of containers.
func (d *Docker) Inside() *http.Client {
	dial := func(ctx context.Context, network, addr string) (conn net.Conn, err error) {
		err = d.Within(func() (err error) {
			conn, err = new(net.Dialer).DialContext(ctx, network, addr)
			return err
		})
		return conn, err
	}
	return &http.Client{Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}}
}
