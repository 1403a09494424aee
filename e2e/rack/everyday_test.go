package rack

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"slipway/e2e/need"
)

var everydaySeed = flag.Uint64("everyday-seed", 0, "the seed of TestEverydayCommands; 0 draws one in make long")

// TestEverydayCommands types everyday commands in a seeded order, without a terminal and without --yes, while a visitor
// writes to the app. After each command, whatever its exit code, every copy of the app must see every write that was
// acknowledged. Restores and deletions are left out, because they are meant to discard data.
func TestEverydayCommands(t *testing.T) {
	need.Rack(t)
	seed, rounds := *everydaySeed, need.Size(1, 2)
	if seed == 0 {
		seed = need.Size(1, rand.Uint64N(1e9)+1)
	}
	t.Logf("repeat with -args -everyday-seed=%d", seed)
	t.Parallel()
	r := start(t)
	r.DefaultDatabases()
	for i, p := range projects() {
		t.Run(p.name, func(t *testing.T) {
			if i > 0 { // each takes minutes
				need.Long(t)
			}
			t.Parallel()
			a := newRecorder(r.on(t), p, seed)
			steps := slices.Repeat(a.everydaySteps(), rounds)
			a.random.Shuffle(len(steps), func(i, j int) { steps[i], steps[j] = steps[j], steps[i] })
			for _, step := range steps {
				a.writeEverywhere()
				t.Log(step.what)
				step.take()
				a.seesEveryWrite(step.what)
			}
		})
	}
}

type everydayStep struct {
	what string
	take func()
}

// everydaySteps returns what the owner of the app may do on any day. Rollbacks come twice, because their effect depends
// most on what came before.
func (a *recorder) everydaySteps() []everydayStep {
	steps := []everydayStep{
		{"add a volume where the app already writes", a.addVolume},
		{"add a volume, and roll back", func() { a.addVolume(); a.underVisits("rollback") }},
		{"stop and start", func() { a.underVisits("apps", "stop"); a.command("apps", "start") }},
		{"write in a one-off", a.writeInOneOff},
		{"import a dump", a.importDump},
		{"rename the app", a.rename},
		{"set a variable", func() { a.underVisits("env", "set", "TURN="+a.next(), "--promote") }},
		{"set a variable, and promote", func() { a.command("env", "set", "TURN="+a.next()); a.underVisits("promote") }},
	}
	commands := []string{"restart", "rollback", "rollback --code-only", "scale web=2", "scale web=1", "scale worker=2",
		"scale web --memory 96", "backups create", "resources password database"}
	if a.ownDatabase != "" {
		commands = append(commands, "scale "+a.ownDatabase+"=2")
	}
	for _, command := range commands {
		steps = append(steps, everydayStep{command, func() { a.underVisits(strings.Fields(command)...) }})
	}
	for _, e := range a.edits {
		steps = append(steps, everydayStep{e.what, func() { a.deployEdit(e) }})
	}
	return steps
}

// deployEdit deploys a change of the source. The owner takes the change back if its deployment does not succeed.
func (a *recorder) deployEdit(e sourceEdit) (deployed bool) {
	a.T.Helper()
	edited := e.apply(a.files)
	if err := writeProject(a.dir, edited); err != nil {
		a.T.Fatal(err)
	}
	if deployed = a.underVisits("deploy", a.dir) == 0; deployed {
		a.files = edited
	}
	if err := writeProject(a.dir, a.files); err != nil {
		a.T.Fatal(err)
	}
	return deployed
}

// addVolume lets the app write to a new directory, and then asks to keep that directory, which must succeed.
func (a *recorder) addVolume() {
	dir := "/kept" + a.next()
	a.dirs = append(a.dirs, dir)
	a.writeEverywhere()
	var added bool
	if a.mount == nil {
		added = a.underVisits("volumes", "add", dir) == 0
	} else {
		e := *a.mount
		e.to = strings.ReplaceAll(e.to, "DIR", dir)
		added = a.deployEdit(e)
	}
	if !added {
		a.T.Fatalf("no volume for %s:\n%s", dir, a.history[len(a.history)-1])
	}
}

func (a *recorder) writeInOneOff() {
	number := a.next()
	if a.underVisits("run", "web", "--", "sh", "-c", "QUERY_STRING="+number+",/data /app/record") == 0 {
		a.acknowledge(number, "/data", inDatabase)
	}
}

func (a *recorder) importDump() {
	number, file := a.next(), filepath.Join(a.T.TempDir(), "dump.sql")
	writeFile(a.T, file, fmt.Sprintf("INSERT INTO ledger VALUES (%s);\n", number))
	if a.underVisits("resources", "import", "database", "-f", file) == 0 {
		a.acknowledge(number, inDatabase)
	}
}

func (a *recorder) rename() {
	if name := a.name + a.next(); a.underVisits("apps", "rename", a.app, name) == 0 {
		a.app = name
	}
}
