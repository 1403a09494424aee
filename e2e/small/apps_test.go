package small

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"

	"slipway/api"
	"slipway/e2e/programs"
	"slipway/e2e/rig"
)

// The first databaseCount of the apps have Postgres.
const appCount, databaseCount = 20, 5

const appImage, databaseImage = "small:1", "postgres:15"

// app is what an app must answer.
type app struct {
	name     string
	database bool
	version  string
	rows     int // that were committed
}

// pushImages provides appImage and databaseImage.
func (m *machine) pushImages() {
	dir := m.T.TempDir()
	check(m.T, programs.Build(dir, "slipway/e2e/small/app"))
	program, err := os.ReadFile(filepath.Join(dir, "app"))
	check(m.T, err)
	m.BaseImages("busybox", "postgres")
	m.Retag("library/busybox", appImage, map[string][]byte{"app": program})
}

// install deploys all apps from an image.
func (m *machine) install() {
	m.pushImages()
	var deployments errgroup.Group
	deployments.SetLimit(2)
	for i := range appCount {
		a := &app{name: fmt.Sprint("app", i+1), database: i < databaseCount}
		m.apps = append(m.apps, a)
		deploy := m.CLI(m.T.Context(), "deploy", m.source(a, "image: "+appImage), "-a", a.name)
		deployments.Go(func() error {
			if out, err := deploy.CombinedOutput(); err != nil {
				return fmt.Errorf("deploy %s: %w\n%s", a.name, err, out)
			}
			return nil
		})
	}
	check(m.T, deployments.Wait())
	m.awaitApps()
}

// source writes a manifest without sizes, and returns its directory.
func (m *machine) source(a *app, origin string) string {
	manifest := "services:\n  web:\n    " + origin + "\n    command: [/app]\n    port: 3000\n    deployment: {watch: 1}\n"
	if a.database {
		manifest += "    resources: [database]\nresources:\n  database:\n    type: postgres\n    image: " + databaseImage
	}
	dir := filepath.Join(m.Dir, "src", a.name)
	check(m.T, os.MkdirAll(dir, 0o755))
	check(m.T, os.WriteFile(filepath.Join(dir, "slipway.yml"), []byte(manifest), 0o644))
	return dir
}

// sourceWithStep writes the source of a version whose build runs a command, and returns its directory.
func (m *machine) sourceWithStep(a *app, version, command string) string {
	dir := m.source(a, "build: .")
	dockerfile := fmt.Sprintf(
		"FROM %s AS build\nRUN printf %s >/version && %s\nFROM %[1]s\nCOPY --from=build /version /\n",
		appImage, version, command)
	check(m.T, os.WriteFile(filepath.Join(dir, "Dockerfile"), []byte(dockerfile), 0o644))
	return dir
}

// deploy builds and deploys a new version. The build leaves 400 MiB in the cache, as node_modules would.
func (m *machine) deploy(a *app, version string) {
	m.Must("deploy", m.sourceWithStep(a, version, "fallocate -l 400M /modules"), "-a", a.name)
	a.version = version
}

// backUp makes a backup, which must be proved.
func (m *machine) backUp(a *app) api.BackupID {
	var backup api.Backup
	m.Await("start of a backup", time.Minute, func() (string, bool) { // one of the rack's own may be running
		var err error
		backup, err = m.BackUp(m.T.Context(), api.AppName(a.name), "database")
		return fmt.Sprint(err), err == nil
	})
	m.Await("end of the backup", 2*time.Minute, func() (string, bool) {
		all, err := m.Backups(m.T.Context(), backup.App)
		for _, b := range all {
			if b.ID == backup.ID {
				backup = b
			}
		}
		return fmt.Sprint(backup, err), backup.Status != api.BackupRunning
	})
	if backup.Status != api.BackupProved {
		m.T.Fatalf("the backup of %s is %s: %s", a.name, backup.Status, backup.Message)
	}
	return backup.ID
}

func (m *machine) get(a *app, path string) (string, error) { return m.send(a, http.MethodGet, path) }

func (m *machine) send(a *app, method, path string) (string, error) {
	request, err := http.NewRequest(method, "https://"+a.name+"."+rig.Domain+path, nil)
	if err != nil {
		return "", err
	}
	answer, err := m.browser.Do(request)
	if err != nil {
		return "", err
	}
	defer answer.Body.Close()
	page, err := io.ReadAll(answer.Body)
	if answer.StatusCode != http.StatusOK {
		return "", fmt.Errorf("%s%s: %s: %.200s", a.name, path, answer.Status, page)
	}
	return string(page), err
}

func (m *machine) expect(a *app, path, want string) error {
	got, err := m.get(a, path)
	if err == nil && got != want {
		return fmt.Errorf("%s%s answers %q, want %q", a.name, path, got, want)
	}
	return err
}

// addRows commits rows in every database. It uses POST, because both the client and the router may repeat a GET.
func (m *machine) addRows() {
	for _, a := range m.apps[:databaseCount] {
		page, err := m.send(a, http.MethodPost, "/add")
		check(m.T, err)
		added, err := strconv.Atoi(page)
		check(m.T, err)
		a.rows += added
		check(m.T, m.expect(a, "/count", strconv.Itoa(a.rows)))
	}
}

// awaitApps waits until every app has the right version and all its rows.
func (m *machine) awaitApps() {
	m.T.Helper()
	for _, a := range m.apps {
		m.Await("right answer of "+a.name, time.Minute, func() (string, bool) {
			err := m.expect(a, "/", a.name+" version "+a.version)
			if err == nil && a.database {
				err = m.expect(a, "/count", strconv.Itoa(a.rows))
			}
			return fmt.Sprint(err), err == nil
		})
	}
}

// appsAnswer visits every app once.
func (m *machine) appsAnswer() (failures error) {
	for _, a := range m.apps {
		path := "/"
		if a.database {
			path = "/count"
		}
		_, err := m.get(a, path)
		failures = errors.Join(failures, err)
	}
	return failures
}

// rackAnswers asks the API whether the node is ready.
func (m *machine) rackAnswers() error {
	ctx, cancel := context.WithTimeout(m.T.Context(), 10*time.Second)
	defer cancel()
	nodes, err := m.Client.Nodes(ctx)
	if err == nil && (len(nodes) != 1 || nodes[0].Status != api.NodeReady) {
		return fmt.Errorf("the node is not ready: %+v", nodes)
	}
	return err
}

// during runs the probes once a second while work runs. The first error fails the test.
func (m *machine) during(work func(), probes ...func() error) {
	done := make(chan struct{})
	var watchers errgroup.Group
	for _, probe := range probes {
		watchers.Go(func() error {
			for {
				if err := probe(); err != nil {
					return fmt.Errorf("at %s: %w", time.Now().Format(time.TimeOnly), err)
				}
				select {
				case <-done:
					return nil
				case <-time.After(time.Second):
				}
			}
		})
	}
	defer func() {
		close(done)
		if err := watchers.Wait(); err != nil {
			m.T.Error(err)
		}
	}()
	work()
}
