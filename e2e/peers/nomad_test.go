package peers

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"slipway/cmd/slipway/nomad"
	"slipway/cmd/slipwayd/images"
	"slipway/e2e/await"
	"slipway/e2e/need"
	"slipway/e2e/rig"
)

var (
	keep = flag.String("inspected", "", "a directory for what nomad job inspect prints")
)

const (
	token    = `to"ken $HOME`
	customer = "O'Neil; $(echo no) `id`"
)

// outcome is what the three jobs have done.
type outcome struct {
	Copies      int
	Page, Other string
	Report      []string // the lines of its tasks
	Nightly     []string // and of its tries
	Exit        int      // of the last try
}

func jobFile(t *testing.T, name string) string {
	file, err := filepath.Abs("../../cmd/slipway/nomad/testdata/" + name + ".nomad.hcl")
	if err != nil {
		t.Fatal(err)
	}
	return file
}

var resultLine = regexp.MustCompile(`result: [^\r\n]*`)

func results(logs string) []string {
	return slices.Sorted(slices.Values(resultLine.FindAllString(logs, -1)))
}

// TestSameAsOnNomad runs three job files on Nomad, and what slipway import nomad makes of them on a rack.
func TestSameAsOnNomad(t *testing.T) {
	need.Long(t)
	want := outcome{
		Copies: 2, Page: "Hello, web|" + token + "|task server # 1|shop team|prepared\n", Other: "SECOND page of site\n",
		Nightly: slices.Repeat([]string{"result: nobody in /tmp keeps 14 days"}, 2), Exit: 3,
	}
	for i := range 3 {
		want.Report = append(want.Report, fmt.Sprintf("result: part %d for %s in report.csv", i, customer))
	}
	for _, side := range []struct {
		name string
		run  func(*testing.T) outcome
	}{{"Nomad", onNomad}, {"Slipway", onRack}} {
		t.Run(side.name, func(t *testing.T) {
			if diff := cmp.Diff(want, side.run(t)); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}

func onNomad(t *testing.T) (o outcome) {
	image, err := images.Busybox()
	if err != nil {
		t.Fatal(err)
	}
	machines := NewMachines(t, "server", "node")
	docker := machines[1].StartDocker()
	docker.Load("busybox:1", image)
	n := machines[0].StartNomad(docker)
	n.Must("job", "run", "-detach", "-var", "token="+token, jobFile(t, "web"))
	n.Must("job", "run", "-detach", jobFile(t, "report"))
	n.Must("job", "run", "-detach", jobFile(t, "nightly"))
	n.Must("job", "dispatch", "-detach", "-meta", "customer="+customer, "report")
	n.Must("job", "periodic", "force", "-detach", "nightly")

	var all []struct {
		ID, JobID, ClientStatus string
		DeploymentStatus        struct{ Healthy bool }
		TaskStates              map[string]struct {
			Events []struct {
				Type     string
				ExitCode int
			}
		}
	}
	await.For(t, "two healthy copies and four ends", 3*time.Minute, func() (string, bool) {
		out, done := n.Must("operator", "api", "/v1/allocations"), 0
		if err := json.Unmarshal([]byte(out), &all); err != nil {
			t.Fatal(err)
		}
		for _, a := range all {
			if a.DeploymentStatus.Healthy || a.JobID != "web" && (a.ClientStatus == "complete" || a.ClientStatus == "failed") {
				done++
			}
		}
		return out, done == 6
	})
	var report, nightly string
	for _, a := range all {
		switch job, _, _ := strings.Cut(a.JobID, "/"); job {
		case "web":
			o.Copies++
		case "report":
			report += n.Must("alloc", "logs", a.ID)
		case "nightly":
			nightly += n.Must("alloc", "logs", a.ID)
			for _, e := range a.TaskStates["sweep"].Events {
				if e.Type == "Terminated" {
					o.Exit = e.ExitCode
				}
			}
		}
	}
	o.Report, o.Nightly = results(report), results(nightly)
	address := strings.TrimSpace(n.Must("service", "info", "-t", `{{with index . 0}}{{.Address}}:{{.Port}}{{end}}`, "site"))
	for path, to := range map[string]*string{"/": &o.Page, "/b.txt": &o.Other} {
		page, err := n.Command(t.Context(), "busybox", "wget", "-Y", "off", "-qO-", "http://"+address+path).Output()
		if *to = string(page); err != nil {
			t.Errorf("%s%s: %v", address, path, err)
		}
	}
	for _, job := range []string{"web", "report", "nightly"} {
		sameFromJSON(t, job, n.Must("job", "inspect", job))
	}
	return o
}

var comment = regexp.MustCompile(`(?m)^#.*\n`)

// sameFromJSON checks that what Nomad prints of a job leads to the same manifest as its file.
func sameFromJSON(t *testing.T, job, inspected string) {
	text, err := os.ReadFile(jobFile(t, job))
	if err == nil && *keep != "" {
		err = os.WriteFile(filepath.Join(*keep, job+".nomad.json"), []byte(inspected), 0o644)
	}
	if err != nil {
		t.Fatal(err)
	}
	var manifests []string
	for _, text := range []string{string(text), inspected} {
		app, err := nomad.Read(nomad.File{Name: job, Text: text}, nomad.Options{Shell: map[string]string{"NOMAD_VAR_token": token}})
		if err != nil {
			t.Fatal(err)
		}
		// JSON has the defaults of Nomad too.
		defaults := strings.NewReplacer("      progressDeadline: 600\n", "", "    timezone: UTC\n", "")
		manifests = append(manifests, defaults.Replace(comment.ReplaceAllString(app.Manifest, "")))
	}
	if diff := cmp.Diff(manifests[0], manifests[1]); diff != "" {
		t.Errorf("job %s (-HCL +JSON):\n%s", job, diff)
	}
}

func onRack(t *testing.T) (o outcome) {
	r := rig.Start(t, rig.Config{Servers: 1, Nodes: 1})
	image, err := images.Busybox()
	if err != nil {
		t.Fatal(err)
	}
	registry, err := r.Registry()
	if err == nil {
		_, err = images.Push(context.Background(), registry, "library/busybox:1", image)
	}
	if err != nil {
		t.Fatal(err)
	}
	deploy := func(job string, flags ...string) {
		dir, args := t.TempDir(), append([]string{"import", "nomad", jobFile(t, job)}, flags...)
		cmd := r.CLI(t.Context(), args...)
		cmd.Dir = dir
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("import %s: %v\n%s", job, err, out)
		}
		r.Must("apps", "create", job)
		if env, err := r.CLI(t.Context(), append(args, "--print-env")...).Output(); err != nil {
			t.Fatal(err)
		} else if len(env) > 0 {
			r.In(string(env)).Must("env", "set", "-a", job)
		}
		r.Must("deploy", dir, "-a", job)
	}
	deploy("web", "--var", "token="+token)
	o.Copies = strings.Count(r.Must("ps", "-a", "web"), " site ")
	for path, to := range map[string]*string{"/": &o.Page, "/b.txt": &o.Other} {
		answer, err := rig.HTTP(r.Nodes()[0].Host.Addr().String()).Get(fmt.Sprintf("https://shop.example:%d%s", r.HTTPS, path))
		if err != nil {
			t.Fatal(err)
		}
		page, _ := io.ReadAll(answer.Body) // a part is a difference
		answer.Body.Close()
		*to = string(page)
	}
	deploy("report")
	deploy("nightly")
	r.Must("jobs", "run", "report", "NOMAD_META_customer="+customer, "-a", "report")
	r.Slipway("timers", "run", "sweep", "-a", "nightly")
	var id string
	r.Await("the job of the timer", time.Minute, func() (string, bool) {
		out := r.Must("jobs", "-a", "nightly", "--json")
		m := regexp.MustCompile(`"id": "(\w+)"`).FindStringSubmatch(out)
		if m != nil {
			id = m[1]
		}
		return out, m != nil
	})
	_, o.Exit = r.Slipway("jobs", "wait", id, "-a", "nightly")
	for app, to := range map[string]*[]string{"report": &o.Report, "nightly": &o.Nightly} {
		*to = results(r.Must("logs", "-a", app, "--no-follow", "--since", "1h"))
	}
	return o
}
