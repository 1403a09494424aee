package httpapi

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"slipway/server/calls"
)

// everyday are the calls that the description lists first.
var everyday = []*calls.Call{
	calls.StartDeploy.Call, calls.WaitForDeploy.Call, calls.WatchBuild.Call, calls.CancelDeployment.Call,
	calls.ListApps.Call, calls.GetApp.Call, calls.CreateApp.Call, calls.DeleteApp.Call,
	calls.GetEnv.Call, calls.SetEnv.Call, calls.ListReleases.Call, calls.Promote.Call, calls.Rollback.Call,
	calls.ListServices.Call, calls.Scale.Call, calls.Restart.Call, calls.ListProcesses.Call, calls.Session.Call,
	calls.RunJob.Call, calls.GetJob.Call, calls.AddDomains.Call, calls.BackUpApp.Call, calls.BeginRestore.Call,
	calls.GetOperation.Call, calls.ListTroubles.Call, calls.Events.Call,
}

// group is a tag of the description, with its calls.
type group struct {
	Name  string `json:"name"`
	calls []*calls.Call
}

var tableSection = regexp.MustCompile(`(?m)^// (.+)\.\nvar \(\n((?s).*?)^\)`)

// groups puts each call into one group: the everyday calls, or its section of the table.
func groups(t *testing.T) []group {
	table, err := os.ReadFile("../calls/table.go")
	if err != nil {
		t.Fatal(err)
	}
	all := []group{{"Everyday", everyday}}
	left := slices.DeleteFunc(calls.All(), func(c *calls.Call) bool { return slices.Contains(everyday, c) })
	take := func(name string, belongs func(*calls.Call) bool) group {
		g := group{name, slices.DeleteFunc(slices.Clone(left), func(c *calls.Call) bool { return !belongs(c) })}
		left = slices.DeleteFunc(left, belongs)
		return g
	}
	for _, section := range tableSection.FindAllStringSubmatch(string(table), -1) {
		g := take(section[1], func(c *calls.Call) bool { return strings.Contains(section[2], `"`+c.Name+`"`) })
		if len(g.calls) > 0 {
			all = append(all, g)
		}
	}
	for _, c := range left {
		t.Errorf("%s is in no section of table.go that has a heading", c.Name)
	}
	return all
}
