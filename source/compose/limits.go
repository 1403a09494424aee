package compose

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"slipway/api/pattern"
)

// The library has no limits, so what a file stands for is counted before it does the work.
const (
	// portsMax limits the ports of all services, with those in ranges.
	portsMax = 1000
	// waysMax limits the ways along depends_on. The library walks each of them.
	waysMax = 200_000
	// valuesMax limits what variables add to the files, in bytes.
	valuesMax = 32 << 20
	// readMax is for what is not counted.
	readMax = 30 * time.Second
)

// inTime returns the result of work that cannot be cancelled, or gives it up.
func inTime(ctx context.Context, work func() (*App, error)) (*App, error) {
	type result struct {
		app *App
		err error
	}
	done := make(chan result, 1)
	go func() {
		app, err := work()
		done <- result{app, err}
	}()
	select {
	case r := <-done:
		return r.app, r.err
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	case <-time.After(readMax):
		return nil, fmt.Errorf("the Compose files were not read within %s; make them simpler", readMax)
	}
}

var portRange = pattern.New(`(\d{1,5})-(\d{1,5})(/\w+)?$`)

// countPorts counts an entry under ports, before the library makes a list of its range.
func (c *converter) countPorts(entry string) (any, error) {
	c.ports++
	if m := portRange.FindStringSubmatch(entry); m != nil {
		first, _ := strconv.Atoi(m[1]) // digits
		last, _ := strconv.Atoi(m[2])
		c.ports += max(last-first, 0)
	}
	if c.ports > portsMax {
		c.problem(c.written(c.vars.last), "the services publish more than %d ports, the limit; make the range smaller", portsMax)
		return nil, c.failure()
	}
	return entry, nil
}

// countWays refuses services that depend on each other in too many ways.
func (c *converter) countWays(model map[string]any) error {
	services, _ := model["services"].(map[string]any)
	ways, all := map[string]int{}, 0
	var from func(name string) int
	from = func(name string) int {
		if n, known := ways[name]; known { // also in a circle, of which the library tells
			return n
		}
		ways[name] = 1
		keys, _ := services[name].(map[string]any)
		needs, _ := keys["depends_on"].(map[string]any)
		for other := range needs {
			ways[name] = min(ways[name]+from(other), waysMax+1)
		}
		return ways[name]
	}
	for _, name := range sortedKeys(services) {
		if all += from(name); all > waysMax {
			c.problem(c.in(name, "depends_on"), "the services wait for each other in more than %d ways; under depends_on, "+
				"leave out those that the others there wait for anyway", waysMax)
			return c.failure()
		}
	}
	return nil
}

var (
	envLine      = pattern.New(`^\s*(?:export\s+)?([\w.-]+)\s*[=:]`)
	envReference = pattern.New(`\$\{?(\w+)`)
)

// tooLargeAt returns the line of an env file at which its values could be above valuesMax; 0 if they cannot.
func tooLargeAt(text string, lookup func(string) (string, bool)) int {
	sizes, name, all, number := map[string]int{}, "", 0, 0
	for line := range strings.Lines(text) {
		number++
		if m := envLine.FindStringSubmatch(line); m != nil {
			name = m[1]
		}
		size := len(line)
		for _, m := range envReference.FindAllStringSubmatch(line, -1) {
			value, _ := lookup(m[1])
			size += max(sizes[m[1]], len(value))
		}
		sizes[name], all = sizes[name]+size, all+size
		if all > valuesMax {
			return number
		}
	}
	return 0
}
