package bubble

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/awsfake"
)

const beforeRenames = `resources:
  database: {type: postgres}
volumes:
  files: {}
services:
  web: {image: app, port: 80, resources: ["database:DATABASE_URL"], volumes: ["files:/files"]}
  worker: {image: app, port: 80, volumes: [/data], environment: [BOOT=3s], hooks: {before-promote: [exit, "0"]}}
`

var (
	withoutLines = strings.NewReplacer("database", "db", "files:", "media:", "worker", "runner", "[/data]", "[/srv/data]").
			Replace(beforeRenames)
	withLines = strings.NewReplacer("db: {", "db: {renamedFrom: database, ", "media: {", "media: {renamedFrom: files",
		"runner: {", "runner: {renamedFrom: worker, volumesRenamedFrom: {/srv/data: /data}, ").Replace(withoutLines)
)

// dataInUse lists the directories of shop that have had data, in the records on which a process is ready.
func (r *rack) dataInUse() (list string) {
	r.t.Helper()
	time.Sleep(time.Minute) // virtual time: old copies end
	all, err := r.VolumeRecords(r.ctx, "shop")
	r.must(nil, err)
	for _, v := range all {
		if v.Ready {
			list += fmt.Sprintln(v.ID, v.Service, v.Current.Number, v.Current.Used)
		}
	}
	return list
}

func TestRenamesKeepTheData(t *testing.T) {
	inBubble(t, []string{"n1", "n2"}, func(r *rack) {
		first := r.deploy("shop", beforeRenames)
		succeeded(r, first)
		now := func() string {
			return r.dataInUse() + r.variable("shop", "DATABASE_URL") + string(r.databaseProcess())
		}
		want := now()
		unchanged := func(after string) {
			t.Helper()
			if got := now(); got != want {
				t.Fatalf("after %s, the app uses\n%s\nwant\n%s", after, got, want)
			}
		}
		if d := r.deploy("shop", strings.Replace(withLines, "BOOT=3s", "MODE=sick", 1)); d.Status != api.DeployFailed {
			t.Fatalf("the deployment of a sick service is %s", d.Status)
		}
		unchanged("a failed rename")
		r.startedAfter("shop", "worker", r.newest("shop", "runner").Ended)

		succeeded(r, r.deploy("shop", withLines))
		unchanged("the rename")
		r.startedAfter("shop", "runner", r.newest("shop", "worker").Ended)
		r.fails(api.CodeConflict, "in use")(nil, r.DeleteResource(r.ctx, "shop", "worker"))
		r.fails(api.CodeConflict, "in use")(nil, r.DeleteResource(r.ctx, "shop", "database"))
		r.types("slipway volumes backup runner -a shop", "proved")
		r.types("slipway volumes backup media -a shop", "proved")
		if all, err := r.Resources(r.ctx, "shop"); err != nil || len(all) != 1 || all[0].Name != "db" {
			t.Errorf("the resources are %+v, %v", all, err)
		}
		succeeded(r, r.set("shop", map[string]string{"OTHER": "value"}))
		unchanged("a new variable")

		r.types("slipway releases rollback " + string(first.Release) + " -a shop")
		unchanged("a rollback")
		r.startedAfter("shop", "worker", r.newest("shop", "runner").Ended)
		succeeded(r, r.deploy("shop", withoutLines))
		unchanged("removing the lines")

		succeeded(r, r.deploy("shop", strings.NewReplacer("db: {", "main: {renamedFrom: db, ", `"db:`, `"main:`,
			"runner: {", "jobs: {renamedFrom: runner, ").Replace(withoutLines)))
		unchanged("a second rename")
		succeeded(r, r.deploy("shop", strings.Replace(beforeRenames, "database: {", "database: {renamedFrom: main, ", 1)))
		unchanged("renaming back")

		for range 2 {
			succeeded(r, r.deploy("fresh", withLines))
			r.mentions("a new app's database", r.variable("fresh", "DATABASE_URL"), "@resource-db:")
		}
	})
}

func TestARollbackKeepsTheAddressOfARenamedApp(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		r.must(r.CreateApp(r.ctx, "shop"))
		r.deployImages("shop", `services: {web: {image: app, port: 80, environment: ["OWN=${SERVICE_URL}"]}}`, "web")
		r.types("slipway apps rename shop staging") // the node has the image under this name too
		r.rollBack("staging", "v1")
		r.mentions("the address", r.variable("staging", "OWN"), "staging.rack.test")
	})
}

func TestUnsafeRenamesAreRefused(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		refused := func(text, old, changed, want string) {
			t.Helper()
			r.mentions(changed, r.whyNoRelease(strings.Replace(text, old, changed, 1)), want)
		}
		succeeded(r, r.deploy("shop", beforeRenames))
		refused(withLines, "From: database", "From: databse", "does not use the data of resource database")
		refused(withLines, "From: worker", "From: wroker", "volume data of service worker")
		refused(withLines, "From: files", "From: fils", "volume files")
		refused(withLines, ": /data}", ": /dat}", "volume data of service worker")
		refused(withLines, "postgres", "mysql", "keep the type")
		refused(withLines, "postgres", "memcached", "keep the type")

		succeeded(r, r.deploy("shop", withLines))
		refused(withoutLines, "resources:\n", "resources:\n  database: {type: postgres}\n", "cannot be reused")
		refused(withoutLines, "services:\n", "services:\n  worker: {image: app, volumes: [/data]}\n", "cannot be reused")
		refused(withoutLines, "[/srv/data]", "[/srv/data, /data]", "cannot be reused")

		r.must(r.SetAWS(r.ctx, account, awsfake.SecretKey))
		refused(withoutLines, "postgres", "rds-postgres", "has its data in the rack")
		managed := strings.Replace(withLines, "resources:\n", "resources:\n  far: {type: rds-postgres}\n", 1)
		succeeded(r, r.deploy("shop", managed))
		refused(managed, "far: {", "away: {renamedFrom: far, ", "resources at AWS cannot be renamed")
	})
}

func TestTheLinesCanBeAddedAfterTheMistake(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		first := r.deploy("shop", beforeRenames)
		dir := t.TempDir()
		r.must(nil, os.WriteFile(filepath.Join(dir, "slipway.yml"), []byte(withoutLines), 0o600))
		r.needsYes("slipway deploy "+dir+" -a shop", `"renamedFrom: database" to resource db`, `"renamedFrom: files" to volume media`,
			`"renamedFrom: worker" to service runner and "volumesRenamedFrom: {srv-data: data}" to service runner`)
		r.types("slipway deploy " + dir + " --yes -a shop")
		r.mentions("the refusal", r.whyNoRelease(withLines), "slipway resources remove db -a shop")
		r.types("slipway releases rollback "+string(first.Release)+" -a shop", "resource db")
		want := r.dataInUse()
		r.types("slipway resources remove db --yes -a shop")
		succeeded(r, r.deploy("shop", withLines))
		if got := r.dataInUse(); got != want {
			t.Errorf("the app uses\n%s\nwant\n%s", got, want)
		}
	})
}

func TestARenamedStatefulServiceKeepsEachVolume(t *testing.T) {
	inBubble(t, []string{"n1", "n2"}, func(r *rack) {
		const keys = "stateful: true, scale: 2, volumes: [/data]"
		succeeded(r, r.deploy("shop", services("", "old: "+keys)))
		want := r.dataInUse()
		succeeded(r, r.deploy("shop", services("", "new: renamedFrom: old, "+keys)))
		r.startedAfter("shop", "new", r.newest("shop", "old").Ended)
		if got := r.dataInUse(); got != want || strings.Count(got, "\n") != 2 {
			t.Errorf("the app uses\n%s\nwant\n%s", got, want)
		}
	})
}

// TestOperationsFollowARename renames a database that has a standby, and a service, while both are written to.
func TestOperationsFollowARename(t *testing.T) {
	withLedger(t, 2, func(s *ledgerApp) {
		rows, files := s.lines(s.data("shop", true)), s.lines(s.data("shop", false))
		text := strings.NewReplacer("usual: {", "db: {renamedFrom: usual, ", "[usual]", `["db:USUAL_URL"]`,
			"  uploads:\n", "  media:\n    renamedFrom: uploads\n",
			"service: uploads", "service: media").Replace(s.manifest)
		s.deployImages("shop", text, "web", "media", "resource-db")
		for _, command := range []string{
			"resources backup db", "resources restore db --yes", "resources password db --yes", "resources info usual",
			"volumes backup media", "volumes restore media --yes",
		} {
			s.types("slipway " + command + " -a shop")
			time.Sleep(time.Minute) // virtual time
		}
		before := len(s.lines(s.data("shop", true)))
		time.Sleep(time.Minute) // virtual time
		if v := s.data("shop", true); len(s.lines(v)) <= before || len(v.Standbys) != 1 {
			t.Errorf("the database gets no rows, or has no standby: %+v", v)
		}
		s.types("slipway apps clone shop --name staging --with-data")
		for database, want := range map[bool]map[string]bool{true: rows, false: files} {
			got := s.lines(s.data("staging", database))
			for line := range want {
				if !got[line] {
					t.Fatalf("the clone lacks %s", line)
				}
			}
		}
	})
}

// TestAPreviewFollowsARename checks the name under which a preview looks for the backups of its app.
func TestAPreviewFollowsARename(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		f := r.newForge()
		defer f.stop()
		f.becomes(f.connect(api.GitSettings{}), api.RunLive, "success")
		r.accepting(func() { succeeded(r, r.deploy("shop", beforeRenames)) })
		r.must(nil, r.EnablePreviews(r.ctx, "shop", api.PreviewSettings{}, nil, nil))
		f.becomes(f.propose(1, 1, withLines), api.RunLive, "success")
		if db, err := r.Resource(r.ctx, "shop-pr-1", "db"); err != nil || db.Service != "resource-database" {
			t.Errorf("the preview has %+v, %v", db, err)
		}
	})
}
