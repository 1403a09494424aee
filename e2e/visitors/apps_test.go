package visitors

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"os"
	"runtime"
	"slices"
	"time"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/crane"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"

	"slipway/api"
	"slipway/e2e/archives"
	"slipway/e2e/rig"
)

const (
	image = "visited:1"
	// work is what a request costs a copy of web. One copy answers 3.3 requests a second, and visitors send 4.
	work = 300 * time.Millisecond
	// deployMax limits a deployment, and the return of a rack to full strength.
	deployMax = 3 * time.Minute
)

// serving returns the manifest keys of a service that answers visitors.
func serving(image string, as role, count int, variables string) string {
	return fmt.Sprintf(`
    image: %q
    command: [/app, serve, %s]
    environment: [GOMAXPROCS=1, BOOT=%s, %s]
    port: 3000
    health: /up
    tls: {redirect: false}
    scale: {count: %d, cpu: 100, memory: 64}`, image, as, boot, variables, count)
}

// nextShop returns the manifest of the shop's next version, which differs only in web.
func (r *rack) nextShop() string {
	r.version++
	return `resources:
  database: {type: postgres, options: {version: 15, cpu: 900, mem: 256, durable: ` + fmt.Sprint(r.layout != single) + `}}
services:
  web:` + serving(image, web, 3, fmt.Sprintf("WORK=%s, VERSION=%d", work, r.version)) + `
    resources: [database]
    hooks: {before-promote: /app migrate}
  lone:` + serving(image, lone, 1, "WORK=0") + `
  files:` + serving(image, files, 1, "DATA=/data") + `
    volumes: ["data:/data"]
  clock:
    image: ` + image + `
    command: [/app, idle, singleton]
    singleton: true
    deployment: {watch: 1}
    scale: {cpu: 20, memory: 64}
timers:
  bill: {schedule: "* * * * *", service: lone, command: [/app, idle, timer], concurrency: forbid}
  tick: {schedule: "* * * * *", service: lone, command: [/app, nap, tick]}
jobs:
  report: {service: lone, command: [/app, idle, task], tasks: ` + fmt.Sprint(tasks) + `}
  parts: {service: lone, command: [/app, done], tasks: 6, parallel: 3}
`
}

func blogFrom(image string) string { return "services:\n  web:" + serving(image, blog, 1, "WORK=0") }

// pushApp publishes an image that has only the app.
func (r *rack) pushApp(name string, options ...crane.Option) {
	program, err := os.ReadFile(r.app)
	r.check(err)
	layer, err := archives.Layer(archives.File("app", string(program)))
	r.check(err)
	base, err := mutate.ConfigFile(empty.Image, &v1.ConfigFile{
		OS: "linux", Architecture: runtime.GOARCH, RootFS: v1.RootFS{Type: "layers"}, Author: name,
	})
	r.check(err)
	whole, err := mutate.AppendLayers(base, layer)
	r.check(err)
	r.check(crane.Push(whole, name, options...))
}

func (r *rack) installApps() {
	r.BaseImagesWith(r.bin, "postgres")
	at, err := r.Registry()
	r.check(err)
	options := []crane.Option{
		crane.WithAuth(&authn.Basic{Username: at.User, Password: at.Password}),
		crane.WithTransport(&http.Transport{TLSClientConfig: &tls.Config{RootCAs: at.CA, ServerName: at.ServerName}}),
	}
	r.pushApp(at.Addr+"/library/"+image, options...)
	servers, err := r.Client.Servers(r.briefly())
	r.check(err)
	for _, s := range servers { // they copy the tags from each other
		r.check(r.until(deployMax, func() error {
			_, noApp := crane.Digest(s.Registry+"/library/"+image, options...)
			_, noPostgres := crane.Digest(s.Registry+"/library/postgres:15", options...)
			return errors.Join(noApp, noPostgres)
		}))
	}
	for _, app := range []api.AppName{"shop", "blog"} {
		_, err := r.CreateApp(r.briefly(), app)
		r.check(err)
	}
	shop := r.promote("shop", r.nextShop())
	r.check(r.deployed(r.promote("blog", blogFrom(image))))
	r.check(r.deployed(shop))
}

// promote starts the deployment of a manifest.
func (r *rack) promote(app api.AppName, manifest string) api.Deployment {
	ctx, cancel := context.WithTimeout(context.Background(), deployMax)
	defer cancel()
	release, err := rig.BuildAgain(ctx, r.Client, app, manifest)
	r.check(err)
	d, err := r.Promote(ctx, app, string(release))
	r.check(err)
	return d
}

// deployed waits for the end of a deployment, and returns an error unless it has succeeded.
func (r *rack) deployed(d api.Deployment) error {
	err := r.until(deployMax, func() error {
		now, err := r.Deployment(r.briefly(), d.App, string(d.ID))
		if err != nil {
			return err
		}
		d = now
		return unless(d.Status.Ended(), "it does not end")
	})
	return errors.Join(unless(d.Status == api.DeploySucceeded, "the deployment is %s: %s", d.Status, d.Cause), err)
}

func unless(ok bool, format string, args ...any) error {
	if ok {
		return nil
	}
	return fmt.Errorf(format, args...)
}

func (r *rack) databaseVolume() (api.VolumeStatus, error) {
	all, err := r.VolumeRecords(r.briefly(), "shop")
	at := slices.IndexFunc(all, func(v api.VolumeStatus) bool { return v.Name() == "database" })
	if at < 0 {
		return api.VolumeStatus{}, errors.Join(errors.New("the database is not listed"), err)
	}
	return all[at], nil
}

// whole returns an error unless the rack is at full strength, and so ready for the next fault.
func (r *rack) whole() error {
	now := r.census()
	for what, want := range map[role]int{web: 3, lone: 1, files: 1, blog: 1, singleton: 1, database: len(r.nodes())} {
		if got := now.of(what); len(got) != want {
			return fmt.Errorf("%d instances of %s run, not %d: %v", len(got), what, want, got)
		}
	}
	if err := r.machinesWhole(); err != nil {
		return err
	}
	if len(now.of(timer)) == 0 {
		_, err := r.RunTimer(r.briefly(), "shop", "bill") // saves the wait for the next minute
		return errors.Join(errors.New("the timer does not run"), err)
	}
	return errors.Join(r.servicesWhole("shop"), r.servicesWhole("blog"), r.databaseWhole())
}

func (r *rack) servicesWhole(app api.AppName) error {
	services, err := r.Services(r.briefly(), app)
	for _, s := range services {
		err = errors.Join(err, unless(s.Ready >= s.Count, "%s of %s has %d of %d copies", s.Name, app, s.Ready, s.Count))
	}
	return err
}

func (r *rack) databaseWhole() error {
	v, err := r.databaseVolume()
	if err != nil || r.layout == single {
		return err
	}
	inStep := where(v.Standbys, func(s api.Standby) bool { return s.Status == api.StandbySync })
	confirmed := v.Replication != nil && v.Replication.Confirmed == v.Replication.Revision
	return unless(v.Ready && confirmed && len(inStep) == 2, "the database lacks copies: %+v", v.Standbys)
}
