package real

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"slipway/cmd/slipwayd/images"
	"slipway/e2e/bench"
	"slipway/e2e/peers"
	"slipway/e2e/programs"
	"slipway/e2e/rig"
)

var (
	rebuildRounds = flag.Int("rebuild-rounds", 3, "how often TestBenchRebuild measures")
	rebuildBeside = flag.String("rebuild-beside", "", "a directory with other programs, which TestBenchRebuild measures too")
)

const secretKey = "SECRET_KEY_BASE=0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"

// TestBenchRebuild edits a line of a view of Redmine, and measures until the new page is served. Both sides build the
// same directory, migrate the database in a container of the new image, stop the old copy, which has the volume, and
// start the new one. They take turns.
func TestBenchRebuild(t *testing.T) {
	report := bench.To(t, "SLIPWAY_BENCH_REBUILD")
	root := debianRoot(t, "dbconfig-no-thanks", "redmine", "redmine-pgsql", "puma")
	dir := editableRedmine(t)
	edit := func(n int) string {
		text := fmt.Sprintf("edit %04d", n)
		must(t, os.WriteFile(filepath.Join(dir, "login.html.erb"), []byte("<p>"+text+"</p>\n"), 0o644))
		return text
	}
	sides := []rebuild{redmineOnDocker(t, root, dir), redmineOnRack(t, root, dir, "")}
	if *rebuildBeside != "" {
		sides = append(sides, redmineOnRack(t, root, dir, *rebuildBeside))
	}
	builds, answers := make([][]float64, len(sides)), make([][]float64, len(sides))
	for round := range *rebuildRounds + 1 {
		text := edit(round)
		for i, side := range sides {
			built, served := side(text)
			t.Logf("round %d, side %d: built after %.2f s, served after %.2f s", round, i, built, served)
			if round > 0 { // the first is no rebuild
				builds[i], answers[i] = append(builds[i], built), append(answers[i], served)
			}
		}
	}
	for i := 1; i < len(sides); i++ {
		report.Add([]string{1: "rebuild_over_docker", 2: "rebuild_beside"}[i], bench.Median(answers[i]), "s",
			"docker build and run", bench.Median(answers[0]),
			fmt.Sprintf("Redmine, from an edit to its first answer; in turns %.1f and %.1f; of that the builds %.2f and %.2f",
				answers[i], answers[0], bench.Median(builds[i]), bench.Median(builds[0])))
	}
}

// editableRedmine returns a copy of the source of Redmine that has a view of its own. Its base image has Debian's
// packages already, because Docker runs without a network.
func editableRedmine(t *testing.T) (dir string) {
	t.Helper()
	dir = t.TempDir()
	must(t, os.CopyFS(dir, os.DirFS("testdata/redmine")))
	file := filepath.Join(dir, "Dockerfile")
	text, err := os.ReadFile(file)
	must(t, err)
	text = regexp.MustCompile(`(?m)^RUN apt-get update .*\n`).ReplaceAll(text, nil)
	must(t, os.WriteFile(file, append(text, "COPY login.html.erb app/views/account/\n"...), 0o644))
	return dir
}

// rebuild deploys the source, and returns the seconds until it was built and until its page had a text.
type rebuild func(text string) (built, served float64)

// redmineOnRack starts a rack with the programs of bin, or else with the present ones.
func redmineOnRack(t *testing.T, root, dir, bin string) rebuild {
	r := rig.Start(t, rig.Config{Place: rig.InOneProcess, Bin: bin})
	r.BaseImages("postgres")
	pushImage(r, "debian:12", v1.Config{}, root)
	r.Must("apps", "create", "redmine")
	r.Must("env", "set", secretKey, "-a", "redmine")
	reader := visit(r, "web.redmine")
	return func(text string) (built, served float64) {
		syscall.Sync()
		began := time.Now()
		var said strings.Builder
		deploy := r.CLI(t.Context(), "deploy", dir, "-a", "redmine")
		deploy.Stdout, deploy.Stderr = &said, &said
		must(t, deploy.Start())
		failed, ended := make(chan struct{}), make(chan struct{})
		go func() {
			if deploy.Wait() != nil {
				close(failed)
			}
			close(ended)
		}()
		answered := reader.awaitEdit(text, failed)
		served = time.Since(began).Seconds()
		if <-ended; !answered || !deploy.ProcessState.Success() {
			t.Fatalf("deploy: %s\n%s", deploy.ProcessState, &said)
		}
		builds, err := r.Builds(t.Context(), "redmine")
		must(t, err)
		return builds[0].Ended.Sub(began).Seconds(), served
	}
}

func redmineOnDocker(t *testing.T, root, dir string) rebuild {
	d := peers.NewMachine(t).StartDocker()
	address := func(name string) string { return d.Must("inspect", "--format", "{{.NetworkSettings.IPAddress}}", name) }
	d.Load("postgres:15", postgresImage(t))
	d.Must("run", "--detach", "--name", "database", "--env", "POSTGRES_PASSWORD=password", "postgres:15")
	d.Must("import", root, "debian:12")
	env := []string{"--env", secretKey, "--volume", "files:/var/lib/redmine/default/files",
		"--env", "DATABASE_URL=postgres://postgres:password@" + address("database") + "/postgres"}
	var old string
	return func(text string) (built, served float64) {
		syscall.Sync()
		began := time.Now()
		d.Build("redmine", dir)
		built = time.Since(began).Seconds()
		d.Must(slices.Concat([]string{"run", "--rm"}, env,
			strings.Fields("redmine bundle exec rake db:migrate redmine:plugins:migrate SCHEMA=/dev/null"))...)
		if old != "" {
			d.Must("stop", old)
		}
		web := d.Must(slices.Concat([]string{"run", "--detach"}, env, []string{"redmine"})...)
		if !(&visitor{t, "http://" + address(web) + ":3000", d.Inside()}).awaitEdit(text, nil) {
			t.Fatalf("no answer:\n%s", d.Must("logs", web))
		}
		served = time.Since(began).Seconds()
		old = web
		return built, served
	}
}

func postgresImage(t *testing.T) v1.Image {
	t.Helper()
	kept := filepath.Join(t.TempDir(), "kept")
	unlock, err := programs.Images(kept)
	must(t, err)
	defer unlock()
	image, _, err := images.Service("postgres", kept)
	must(t, err)
	return image
}

// awaitEdit reports whether the page for logging in gets a text in time. It gives up when failed is closed.
func (v *visitor) awaitEdit(text string, failed <-chan struct{}) bool {
	// Each look at the old copy takes processor time from the new one.
	pace, late := time.Tick(100*time.Millisecond), time.After(10*time.Minute)
	for {
		if p, err := v.try("/login"); err == nil && strings.Contains(p.text, text) {
			return true
		}
		select {
		case <-pace:
		case <-failed:
			return false
		case <-late:
			return false
		}
	}
}
