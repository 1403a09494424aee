package peers

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/crane"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"

	"slipway/api"
	"slipway/api/client"
	"slipway/e2e/need"
	"slipway/e2e/rig"
)

type dockerEngine struct{ *Docker }

func (d dockerEngine) want(s step) string { return s.docker }

func (d dockerEngine) up(dir string) (string, bool) {
	out, err := d.Compose(dir, "up", "--detach", "--pull", "never")
	return out, err == nil
}

func (d dockerEngine) exec(dir, service, command string) string {
	out, _ := d.Compose(dir, "exec", "-T", service, "sh", "-c", command) // the text tells
	return out
}

func (d dockerEngine) dial(port string) (conn net.Conn, err error) {
	err = d.Within(func() (err error) {
		conn, err = net.Dial("tcp", "127.0.0.1:"+port)
		return err
	})
	return conn, err
}

func (d dockerEngine) get(_, _, port string) string {
	through := &http.Transport{DisableKeepAlives: true,
		DialContext: func(context.Context, string, string) (net.Conn, error) { return d.dial(port) }}
	return page((&http.Client{Transport: through, Timeout: 5 * time.Second}).Get("http://localhost/"))
}

func (d dockerEngine) restart(dir, service string) (string, bool) {
	out, err := d.Compose(dir, "restart", "--no-deps", service)
	return out, err == nil
}

func (d dockerEngine) running(dir, service string) int {
	out, _ := d.Compose(dir, "ps", "--quiet", "--status", "running", service) // an error has many words
	return len(strings.Fields(out))
}

func (d dockerEngine) down(dir string) {
	_, _ = d.Compose(dir, "down", "--volumes", "--timeout", "0") // or it goes with the machine
}

type rackEngine struct{ *rig.Test }

func (r rackEngine) want(s step) string { return s.rack }

func (r rackEngine) in(dir, command string, args ...string) (string, bool) {
	out, code := r.Slipway(append([]string{command, "-a", filepath.Base(dir)}, args...)...)
	return out, code == 0
}

func (r rackEngine) up(dir string) (string, bool) { return r.in(dir, "deploy", dir, "--update-env") }

func (r rackEngine) exec(dir, service, command string) string {
	out, _ := r.in(dir, "exec", service, "--", "sh", "-c", command)
	return out
}

func (r rackEngine) dial(port string) (net.Conn, error) { return net.Dial("tcp", "127.0.0.1:"+port) }

func (r rackEngine) get(dir, service, _ string) string {
	return page(rig.HTTP("127.0.0.1").Get(fmt.Sprintf("https://%s.%s.localhost:%d/", service, filepath.Base(dir), r.HTTPS)))
}

func (r rackEngine) restart(dir, service string) (string, bool) { return r.in(dir, "restart", service) }

func (r rackEngine) running(dir, service string) (n int) {
	all, err := r.Processes(r.T.Context(),
		client.ProcessFilter{App: api.AppName(filepath.Base(dir)), Service: api.ServiceName(service)})
	if err != nil {
		return -1
	}
	return len(slices.DeleteFunc(all, func(p api.ProcessInfo) bool { return p.Started.IsZero() || !p.Ended.IsZero() }))
}

func (r rackEngine) down(dir string) { r.Slipway("apps", "delete", filepath.Base(dir), "--yes") }

// tuned adds to busybox what the image "tuned" has: a user, and files that belong to it.
const tuned = `mkdir -p etc seeded declared work && echo seed >seeded/file && chown -R 1234:1234 seeded declared work &&
printf 'root:x:0:0::/root:/bin/sh\napp:x:1234:1234::/home/app:/bin/sh\n' >etc/passwd &&
printf 'root:x:0:\napp:x:1234:\nextra:x:77:app\n' >etc/group`

// nginx adds Debian's nginx from the directory $1, with the libraries of this machine.
const nginx = `mkdir -p bin etc var/lib/nginx var/log/nginx run && cp "$1/usr/sbin/nginx" bin &&
cp -L --parents $(ldd bin/nginx | grep -o '/[^ ]*') . && echo 'root:x:0:0::/:' >etc/passwd && echo root:x:0: >etc/group`

// shareImages gives the rack and Docker the same images.
func shareImages(r *rig.Test, d *Docker) {
	must := func(err error) {
		if err != nil {
			r.T.Fatal(err)
		}
	}
	r.BaseImages("busybox", "postgres")
	at, err := r.Registry()
	must(err)
	options := []crane.Option{crane.WithAuth(&authn.Basic{Username: at.User, Password: at.Password}),
		crane.WithTransport(&http.Transport{TLSClientConfig: &tls.Config{RootCAs: at.CA, ServerName: at.ServerName}})}
	var busybox v1.Image
	for _, name := range []string{"postgres:15", "busybox:latest"} {
		busybox, err = crane.Pull(at.Addr+"/library/"+name, options...)
		must(err)
		d.Load(name, busybox)
	}
	const path = "PATH=/bin"
	for name, more := range map[string]struct {
		script string
		config v1.Config
	}{
		"tuned:1": {tuned, v1.Config{User: "app", WorkingDir: "/work", StopSignal: "SIGUSR2",
			Env: []string{path, "COLOUR=image", "PORT=image", "APP=image"}, Volumes: map[string]struct{}{"/declared": {}},
			Entrypoint: []string{"sh", "-c", `echo "$@" >/tmp/out; exec sleep 9999`, "sh"}, Cmd: []string{"from", "image"}}},
		"nginx:1": {nginx, v1.Config{Env: []string{path}, Cmd: []string{"nginx", "-g", "daemon off; user root;"}}},
	} {
		dir := r.T.TempDir()
		pack := exec.Command("sh", "-ec", "mkdir root; cd root; "+more.script+"; tar -cf ../layer.tar *", "sh",
			need.Unpacked(r.T, "nginx-light"))
		pack.Dir = dir
		if out, err := pack.CombinedOutput(); err != nil {
			r.T.Fatalf("%s: %v\n%s", name, err, out)
		}
		layer, err := tarball.LayerFromFile(dir + "/layer.tar")
		must(err)
		image, err := mutate.AppendLayers(busybox, layer)
		must(err)
		image, err = mutate.Config(image, more.config)
		must(err)
		must(crane.Save(image, name, dir+"/image.tar"))
		r.Must("images", "push", dir+"/image.tar")
		d.Load(name, image)
	}
}
