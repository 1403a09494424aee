package console

import (
	"strings"
	"testing"
	"time"

	"slipway/api"
)

func TestADeploymentLeadsWithWhatMatters(t *testing.T) {
	s := newSite(t)
	for id, texts := range map[string][]string{
		"D12": {"is live", "succeeded", "8c1f0aB12d", "https://web.shop.", "<summary>Receipt", "pqckiqeowoa"},
		"D13": {"failed</h1>", "web is not healthy", "8c1f0aB13d", "Last log lines", "<summary>Processes", "pnewnewnewa"},
	} {
		_, page := s.get(t, "apps/shop/deployments/"+id)
		last := -1
		for _, text := range texts {
			_, main, _ := strings.Cut(page, "<h1>")
			at := strings.Index(main, text)
			if at <= last {
				t.Errorf("%s: %q is missing or too early:\n%s", id, text, main)
			}
			last = at
		}
	}
	s.has(t, "apps/shop/deployments/D13", "!<dt>URL")
}

func TestOnlyAHookThatFailedHasTheMarkOfFailure(t *testing.T) {
	for status, want := range map[string]string{
		"complete": "done done done done done",
		"failed":   "done done done stop todo",
	} {
		var hook api.ProcessInfo
		hook.Status, hook.Started, hook.Ended = status, time.Unix(1, 0), time.Unix(2, 0)
		track := trackOf(copyRow{ProcessInfo: hook})
		if got := strings.Join(track.Stations(), " "); got != want {
			t.Errorf("a hook that is %s shows %s, want %s", status, got, want)
		}
	}
}

func TestADeploymentHasItsChangesAndItsBuildLog(t *testing.T) {
	s := newSite(t)
	_, page := s.get(t, "apps/shop/deployments/D12")
	_, plan, _ := strings.Cut(page, `<section id="plan">`)
	plan, below, _ := strings.Cut(plan, "</section>")
	if !strings.Contains(plan, `<span class="is info">restart`) || strings.Contains(plan, "worker") {
		t.Errorf("the plan should have only a routine restart:\n%s", plan)
	}
	if !strings.Contains(below, "cc -o shop main.c") || strings.Contains(below, "reuses") {
		t.Errorf("the build log should follow the plan:\n%s", below)
	}
	s.has(t, "apps/shop/deployments/D12", "53 earlier lines")
	s.has(t, "apps/shop/deployments/D13", "Build log of v12, whose images this release reuses", "cc -o shop main.c")
	s.has(t, "apps/shop/deployments/D14", "is being deployed", "The log could not be loaded: node node-3 is down")
}

func TestAPlanWithoutChangesSaysSo(t *testing.T) {
	plan := &api.DeploymentPlan{Services: []api.PlannedService{{Service: "web", Action: api.PlanKeep}}}
	if shown := showPlan(plan, nil); !shown.Same || len(shown.Items) > 0 || showPlan(nil, nil).Same {
		t.Errorf("the plan is shown as %+v", shown)
	}
}
