package commands

import (
	"strings"
	"testing"

	"slipway/api"
	"slipway/cmd/slipway/shell"
)

// TestLastLineCountsTheCopiesOfItsDeployment: copies that the next deployment has started already are not among them.
func TestLastLineCountsTheCopiesOfItsDeployment(t *testing.T) {
	for want, receipt := range map[string]*api.Receipt{
		"(1/1, 0.0 s)": {Services: []api.ServiceReceipt{{Service: "db"}, {Service: "web", Ready: 1, Count: 1}}},
		"(1/1, kept)":  {Services: []api.ServiceReceipt{{Service: "web", Ready: 1, Count: 1, Kept: 1}}},
		"(2/1, 0.0 s)": nil,
	} {
		var out strings.Builder
		err := New(&shell.Shell{Out: &out}).printURLs(api.DeploymentUpdate{
			Deployment: api.Deployment{Receipt: receipt}, Services: []api.ServiceInfo{{Name: "web", Ready: 2, Count: 1}},
		})
		if err != nil || !strings.Contains(out.String(), want) {
			t.Errorf("%q, %v; want %s", &out, err, want)
		}
	}
}
