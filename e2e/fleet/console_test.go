package fleet

import (
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/bench"
)

// TestBenchConsole measures the pages of the console on a rack with 1,000 apps on 1,000 nodes. The rows go to the file
// in SLIPWAY_BENCH_CONSOLE.
func TestBenchConsole(t *testing.T) {
	rows := bench.To(t, "SLIPWAY_BENCH_CONSOLE")
	r := start(t, 3*benchLimit)
	load := Load{Name: "app", Apps: 1000, Services: 1, Copies: 3, CPU: 50, Memory: 64 * api.MiB}
	r.deploy(r.fleet(Config{Nodes: 1000, Capacity: roomy}), load)
	get := r.signIn()
	const rounds, idleFor = 15, 5 * time.Second
	var slowest, busiest struct {
		page string
		took time.Duration
	}
	pages := r.pages(load.app(500))
	before := r.busy()
	time.Sleep(idleFor) // what the servers use without pages is measured
	idle := (r.busy() - before).Seconds() / idleFor.Seconds()
	t.Logf("without pages, the servers use %.0f %% of a processor", 100*idle)
	for _, page := range pages {
		times, busy, start := make([]time.Duration, rounds), r.busy(), time.Now()
		for i := range times {
			began := time.Now()
			get(page)
			times[i] = time.Since(began)
		}
		took, busy := bench.Median(times), (r.busy()-busy-time.Duration(idle*float64(time.Since(start))))/rounds
		t.Logf("%5.1f ms, %5.1f ms of processors: /console/%s", ms(took), ms(busy), page)
		if took > slowest.took {
			slowest.page, slowest.took = page, took
		}
		if busy > busiest.took {
			busiest.page, busiest.took = page, busy
		}
	}
	rows.Add("console_large_page_ms", ms(slowest.took), "ms", "limit", 100, fmt.Sprintf(
		"the slowest of %d pages, /console/%s, with 1,000 apps on 1,000 simulated nodes and 3 servers; median of %d; what waits for nodes or DNS comes later",
		len(pages), slowest.page, rounds))
	rows.Add("console_large_page_cpu_ms", ms(busiest.took), "ms", "limit", 100,
		"processor time of all servers, less what they use without pages, for /console/"+busiest.page)
}

var noPage = regexp.MustCompile(`(/download|proposals/\{id\}|\{resource\})$`)

// pages returns the address of each page in the console's matrix of rights, but for those of a proposal and a
// database: the app has none.
func (r *rack) pages(app api.AppName) (pages []string) {
	matrix, err := os.ReadFile("../../server/console/testdata/rights.txt")
	if err != nil {
		r.T.Fatal(err)
	}
	d, err := r.Client.Deployment(r.ctx, app, "")
	if err != nil {
		r.T.Fatal(err)
	}
	var update api.DeploymentUpdate
	err = r.Client.WatchDeployment(r.ctx, app, string(d.ID), func(u api.DeploymentUpdate) error { update = u; return nil })
	if err != nil || len(update.Processes) == 0 {
		r.T.Fatalf("the deployment is %+v: %v", update, err)
	}
	fill := strings.NewReplacer("{$}", "", "{page...}", "trust/performance.md", "{app}", string(app), "{node}", update.Processes[0].Node,
		"{process}", string(update.Processes[0].ID), "deployments/{id}", "deployments/"+string(d.ID),
		"releases/{id}", "releases/"+string(d.Release), "builds/{id}", "builds/"+string(update.Release.Build))
	for line := range strings.Lines(string(matrix)) {
		words := strings.Fields(line)
		if words[0] == "GET" && !noPage.MatchString(words[1]) {
			pages = append(pages, fill.Replace(words[1]))
		}
	}
	return slices.Concat(pages, []string{"new"})
}

// signIn returns a function that loads a page as an admin.
func (r *rack) signIn() func(page string) {
	server, err := r.Registry() // has the address and the token
	if err != nil {
		r.T.Fatal(err)
	}
	jar, _ := cookiejar.New(nil) // fails never
	c := &http.Client{Jar: jar, Transport: &http.Transport{ForceAttemptHTTP2: true,
		TLSClientConfig: &tls.Config{RootCAs: server.CA, ServerName: server.ServerName}}}
	r.T.Cleanup(c.CloseIdleConnections)
	read := func(answer *http.Response, err error) {
		if err != nil {
			r.T.Fatal(err)
		}
		defer answer.Body.Close()
		if text, err := io.ReadAll(answer.Body); err != nil || answer.StatusCode != http.StatusOK {
			_, main, _ := strings.Cut(string(text), "<main")
			r.T.Errorf("%s has status %d: %v\n%s", answer.Request.URL, answer.StatusCode, err, main)
		}
	}
	console := "https://" + server.Addr + "/console/"
	read(c.PostForm(console+"sign-in", url.Values{"code": {server.Password}}))
	return func(page string) { read(c.Get(console + page)) }
}
