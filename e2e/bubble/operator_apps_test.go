package bubble

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"slipway/api"
	"slipway/api/client"
)

// tickEvery is the schedule of the timer tick.
const tickEvery = 5 * time.Minute

// The apps of the operator, apart from the shop. Only two nodes may run high and low, and each has room for one of them.
const (
	officeApp = `services:
  clock: {image: app, singleton: true, scale: {cpu: 10, memory: 16}}
  files: {image: app, port: 3000, volumes: [files:/files], scale: {cpu: 10, memory: 16}}
  ticker: {image: app, scale: {count: 0, cpu: 10, memory: 16}}
  worker: {image: app, scale: {count: 0, cpu: 10, memory: 16}}
timers:
  tick: {schedule: '*/5 * * * *', service: ticker, command: [write, 20s]}
  bill: {schedule: '0 3 1 6 *', service: worker, command: [write, 150s], concurrency: forbid}
jobs:
  report: {service: worker, command: [write, 100s], tasks: 3, parallel: 3, tries: 1, drain: 20s}
`
	logsApp  = "services:\n  shipper: {image: app, agent: true, scale: {cpu: 10, memory: 16}}\n"
	largeApp = `services:
  web: {image: app, port: 3000, priority: %d, constraints: [node.label.tier = big], scale: {cpu: 10, memory: 5000}}
`
)

// releaseKind says how a deployment of the shop goes.
type releaseKind string

const (
	plainRelease  releaseKind = "a deployment"
	hookedRelease releaseKind = "a long hook"
	stuckRelease  releaseKind = "a deployment that never listens"
)

func shopApp(kind releaseKind) string {
	boot, hook := "8s", "1s"
	switch kind {
	case hookedRelease:
		hook = "200s"
	case stuckRelease:
		boot = "1h"
	}
	return fmt.Sprintf(`environment: [BOOT=%s]
resources:
  orders: {type: postgres}
services:
  web:
    image: app
    port: 3000
    scale: {count: 1, cpu: 10, memory: 16}
    resources: [orders]
    hooks: {before-promote: [write, %s]}
  api: {image: app, port: 3000, scale: {count: 2, cpu: 10, memory: 16}}
`, boot, hook)
}

// beginDeployment imports a build with an image for each service, and promotes it. The image of a database never
// changes. The others are new, and take a while over a slow link.
func (o *operator) beginDeployment(app api.AppName, text string, services ...string) api.Deployment {
	o.t.Helper()
	described, _ := json.Marshal(map[string]string{"manifest": text})
	files := []string{"build.json", string(described)}
	noise := make([]byte, 16*slowLink)
	for i := range noise {
		noise[i] = byte(o.rand.Uint32())
	}
	for _, service := range services {
		content := string(noise)
		if service == "resource-orders" {
			content = service
		}
		files = append(files, service+".B1.tar", o.imageOf(content))
	}
	var archive bytes.Buffer
	packed := gzip.NewWriter(&archive)
	o.tarOf(packed, files...)
	o.must(nil, packed.Close())
	b, err := o.ImportBuild(o.ctx, app, &archive)
	o.must(nil, err)
	d, err := o.Promote(o.ctx, app, string(b.Release))
	o.must(nil, err)
	return d
}

func (o *operator) beginShop(kind releaseKind) api.Deployment {
	return o.beginDeployment("shop", shopApp(kind), "web", "api", "resource-orders")
}

// outcome waits for the end of a deployment, also while the leader changes.
func (o *operator) outcome(d api.Deployment) api.Deployment {
	o.t.Helper()
	o.await("end of the deployment", 15*time.Minute, func() bool {
		if now, err := o.Deployment(o.ctx, d.App, string(d.ID)); err == nil {
			d = now
		}
		return d.Status.Ended()
	})
	return d
}

func (o *operator) installApps() {
	for _, app := range []api.AppName{"shop", "office", "logs", "high", "low"} {
		o.must(o.CreateApp(o.ctx, app))
	}
	for _, node := range []string{"n1", "n2"} {
		o.must(o.UpdateNode(o.ctx, node, client.NodeChange{Label: map[string]string{"tier": "big"}}))
	}
	shop := o.beginShop(plainRelease)
	for _, d := range []api.Deployment{
		shop,
		o.beginDeployment("office", officeApp, "clock", "files", "ticker", "worker"),
		o.beginDeployment("logs", logsApp, "shipper"),
		o.beginDeployment("high", fmt.Sprintf(largeApp, 80), "web"),
		o.beginDeployment("low", fmt.Sprintf(largeApp, 20), "web"),
	} {
		succeeded(o.rack, o.outcome(d))
	}
	o.releases = append(o.releases, shop.Release)
}

// dataApps are the apps with data: the shop has a database, and the office a volume.
var dataApps = []api.AppName{"shop", "office"}

// savedData is what both apps have held since some time.
type savedData struct {
	since time.Time
	text  string
}

func (o *operator) volumeOf(app api.AppName) api.VolumeStatus {
	all, err := o.VolumeRecords(o.ctx, app)
	o.must(nil, err)
	return all[0]
}

func (o *operator) expectData(when string, app api.AppName, want string) {
	o.t.Helper()
	got, err := os.ReadFile(filepath.Join(o.dataOf(o.volumeOf(app)), "ledger"))
	if string(got) != want {
		o.t.Errorf("%s, %s has %q, want %q (%v)", when, app, got, want, err)
	}
}

// addDataAndBackUp checks that the apps still have their data, adds a line to it, and backs both apps up.
func (o *operator) addDataAndBackUp() {
	o.t.Helper()
	before := ""
	if len(o.data) > 0 {
		before = o.data[len(o.data)-1].text
	}
	text := before + fmt.Sprintln("month", len(o.data))
	o.data = append(o.data, savedData{time.Now(), text})
	for _, app := range dataApps {
		o.expectData("before its backup", app, before)
		o.write(o.volumeOf(app), "ledger", text)
	}
	for _, app := range dataApps {
		b, err := o.BackUpApp(o.ctx, app, api.BackupSet{})
		if err := o.finished(api.Operation{App: app, ID: api.OperationID(b.ID)}, err); err != nil {
			o.t.Fatalf("back up %s: %v\n%s", app, err, o.picture())
		}
	}
}

// finished waits for an operation that has begun without an error, and returns why it has failed.
func (o *operator) finished(op api.Operation, err error) error {
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(o.ctx, 10*time.Minute)
	defer cancel()
	op, err = o.WaitOperation(ctx, op, client.Wait{}, nil)
	return cmp.Or(err, op.Err())
}

// restoreEveryBackup restores each backup that is listed and has not failed, including those that the rack has made by
// itself. It returns their number.
func (o *operator) restoreEveryBackup() (count int) {
	restore := func(app api.AppName, request client.RestoreRequest, created time.Time, status api.BackupStatus) {
		if status == api.BackupFailed {
			return
		}
		count++
		want := ""
		for _, d := range o.data {
			if !d.since.After(created) {
				want = d.text
			}
		}
		o.write(o.volumeOf(app), "ledger", "a mistake\n")
		if err := o.finished(o.BeginRestore(o.ctx, app, request)); err != nil {
			o.t.Fatalf("backup %s of %s is listed as %s, and does not restore: %v", request.Backup, app, status, err)
		}
		o.expectData(fmt.Sprint("after the restore of ", request.Backup), app, want)
	}
	dumps, err := o.Backups(o.ctx, "shop")
	o.must(nil, err)
	for _, b := range dumps {
		restore("shop", client.RestoreRequest{Backup: b.ID, Resource: "orders"}, b.Created, b.Status)
	}
	sets, err := o.AppBackups(o.ctx, "office")
	o.must(nil, err)
	for _, b := range sets {
		restore("office", client.RestoreRequest{Backup: b.ID}, b.Created, b.Status)
	}
	if len(dumps) == 0 || len(sets) == 0 {
		o.t.Errorf("the rack lists %d backups of the shop, and %d of the office", len(dumps), len(sets))
	}
	return count
}

// rollBackToEveryRelease also looks at the servers' disks, because a node may still have an image that they have lost.
func (o *operator) rollBackToEveryRelease() {
	for _, release := range o.releases {
		d, err := o.Rollback(o.ctx, "shop", string(release))
		o.must(nil, err)
		succeeded(o.rack, o.outcome(d))
		for _, c := range slices.Concat(o.witness.copiesOf("shop/web"), o.witness.copiesOf("shop/resource-orders")) {
			if slices.ContainsFunc(o.hosts(), func(h *serverHost) bool { return !h.hasImage(c.Image.Digest) }) {
				o.t.Errorf("a server lacks the image of %s in release %s", c.name(), release)
			}
		}
	}
}
