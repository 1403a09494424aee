package rack

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"slipway/api"
)

// The places that are not directories.
const (
	inDatabase    = "the database"
	inOwnDatabase = "the service's own database"
)

// recorder is a deployed project, with a ledger of the writes that it has acknowledged.
type recorder struct {
	*rack
	project
	app, dir string
	random   *rand.Rand
	// dirs are the directories of web that must keep their files.
	dirs []string
	// acknowledged has the numbers that each place must have.
	acknowledged map[string][]string
	last         int
	history      []string
}

// newRecorder deploys a project.
func newRecorder(r *rack, p project, seed uint64) *recorder {
	r.T.Helper()
	a := &recorder{rack: r, project: p, app: p.name, dir: r.T.TempDir(), random: rand.New(rand.NewPCG(seed, 0)),
		dirs: []string{"/data", "/state"}, acknowledged: map[string][]string{}}
	if err := writeProject(a.dir, p.files); err != nil {
		r.T.Fatal(err)
	}
	a.Must("deploy", a.dir, "-a", a.app)
	for _, command := range p.setup {
		a.Must(slices.Concat(command, []string{"-a", a.app})...)
	}
	return a
}

// next returns the number of a new write.
func (a *recorder) next() string {
	a.last++
	return strconv.Itoa(a.last)
}

func (a *recorder) acknowledge(number string, places ...string) {
	for _, place := range places {
		a.acknowledged[place] = append(a.acknowledged[place], number)
	}
}

// address returns the URL of web, which changes when the app is renamed.
func (a *recorder) address() string {
	a.T.Helper()
	services, err := a.Services(a.T.Context(), api.AppName(a.app))
	at := slices.IndexFunc(services, func(s api.ServiceInfo) bool { return s.Name == "web" })
	if at < 0 {
		a.T.Fatalf("%s has no web service: %v", a.app, err)
	}
	return services[at].URL
}

// visit asks the app for one write, and enters it in the ledger if the app acknowledges it.
func (a *recorder) visit(ctx context.Context, visitor *http.Client, address string) (state string, ok bool) {
	number := a.next()
	url := address + "/cgi-bin/record?" + number + "," + strings.Join(a.dirs, ",")
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, url, nil)
	if err != nil {
		return err.Error(), false
	}
	response, err := visitor.Do(request)
	if err != nil {
		return err.Error(), false
	}
	defer response.Body.Close()
	body, _ := io.ReadAll(response.Body) // a partial answer is no acknowledgement
	if string(body) != "recorded" {
		return response.Status + ": " + string(body), false
	}
	a.acknowledge(number, slices.Concat(a.dirs, []string{inDatabase})...)
	return "", true
}

// underVisits runs a command while a visitor keeps writing, and returns its exit code.
func (a *recorder) underVisits(args ...string) int {
	a.T.Helper()
	ctx, cancel := context.WithCancel(a.T.Context())
	var visits sync.WaitGroup
	defer visits.Wait()
	defer cancel()
	visitor, address := a.client(), a.address()
	visits.Go(func() {
		defer visitor.CloseIdleConnections()
		for tick := time.Tick(300 * time.Millisecond); ctx.Err() == nil; <-tick {
			a.visit(ctx, visitor, address)
		}
	})
	return a.command(args...)
}

// command runs a command without a terminal, and returns its exit code.
func (a *recorder) command(args ...string) int {
	a.T.Helper()
	began := time.Now()
	said, code := a.Slipway(slices.Concat([]string{"-a", a.app}, args)...)
	a.T.Logf("slipway %s: exit code %d after %.0f s", strings.Join(args, " "), code, time.Since(began).Seconds())
	a.history = append(a.history, fmt.Sprintf("$ slipway %s\n%s", strings.Join(args, " "), said))
	return code
}

// copies returns the running copies of the app's own services.
func (a *recorder) copies() []api.ProcessInfo {
	return slices.DeleteFunc(a.live(a.app), func(p api.ProcessInfo) bool {
		return p.Kind != api.KindService || !p.Ready || a.placesOf(p.Service) == nil
	})
}

// placesOf returns the places that every copy of a service must see.
func (a *recorder) placesOf(service api.ServiceName) []string {
	switch {
	case service == "web":
		return slices.Concat(a.dirs, []string{inDatabase})
	case service == "worker", service == "jobs":
		return []string{"/data", inDatabase}
	case a.ownDatabase != "" && strings.HasPrefix(string(service), a.ownDatabase):
		return []string{inOwnDatabase}
	}
	return nil
}

// writeEverywhere has a visitor write once, and then each copy that visitors do not reach.
func (a *recorder) writeEverywhere() {
	a.T.Helper()
	visitor, address := a.client(), a.address()
	defer visitor.CloseIdleConnections()
	a.Await("acknowledged write", 20*time.Second, func() (string, bool) {
		return a.visit(a.T.Context(), visitor, address)
	})
	for _, p := range a.copies() {
		if p.Service == "web" {
			continue
		}
		number, places := a.next(), a.placesOf(p.Service)
		script := "QUERY_STRING=" + number + ",/data /app/record"
		if places[0] == inOwnDatabase {
			script = "psql -U postgres -c 'CREATE TABLE IF NOT EXISTS ledger (n int); " +
				"INSERT INTO ledger VALUES (" + number + ")'"
		}
		if _, code := a.Slipway("exec", string(p.ID), "-a", a.app, "--", "sh", "-c", script); code == 0 {
			a.acknowledge(number, places...)
		}
	}
}

// readScript prints the numbers that a place has, each after the index of the place.
func readScript(index int, place string) string {
	read := "ls " + place
	switch place {
	case inDatabase:
		read = `psql "$DATABASE_URL" -Atc 'SELECT n FROM ledger'`
	case inOwnDatabase:
		read = `psql -U postgres -Atc 'SELECT n FROM ledger'`
	}
	return fmt.Sprintf("%s | sed 's/^/%d:/'\n", read, index)
}

// missing lists the acknowledged writes that the running app does not see.
func (a *recorder) missing() (lost []string) {
	unseen := map[string]bool{}
	for place := range a.acknowledged {
		unseen[place] = true
	}
	for _, p := range a.copies() {
		places, script := a.placesOf(p.Service), ""
		for i, place := range places {
			script += readScript(i, place)
			delete(unseen, place)
		}
		said, _ := a.Slipway("exec", string(p.ID), "-a", a.app, "--", "sh", "-c", script)
		found := strings.Fields(said)
		for i, place := range places {
			absent := slices.DeleteFunc(slices.Clone(a.acknowledged[place]), func(number string) bool {
				return slices.Contains(found, fmt.Sprintf("%d:%s", i, number))
			})
			if len(absent) > 0 {
				lost = append(lost, fmt.Sprintf("%s of %s lacks the writes %v", place, p.Service, absent))
			}
		}
	}
	for place := range unseen {
		lost = append(lost, "no copy runs that could read "+place)
	}
	return lost
}

// seesEveryWrite fails the test unless every copy sees every write. A database may need a moment to answer again.
func (a *recorder) seesEveryWrite(after string) {
	a.T.Helper()
	a.Await("complete ledger after the step "+strconv.Quote(after), 5*time.Second, func() (string, bool) {
		lost := a.missing()
		recent := a.history[max(0, len(a.history)-3):]
		return strings.Join(slices.Concat(lost, recent), "\n"), len(lost) == 0
	})
}
