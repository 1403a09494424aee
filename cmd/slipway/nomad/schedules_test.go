package nomad

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/cronexpr"
	"pgregory.net/rapid"

	"slipway/manifest/cron"
)

// TestSchedulesMeanWhatTheyMeanInNomad compares converted schedules with the library that Nomad runs them with. One
// that cannot be converted must not become a timer.
func TestSchedulesMeanWhatTheyMeanInNomad(t *testing.T) {
	choices := [][]string{
		{"", "", "", "0", "30", "*"},
		{"0", "*", "*/15", "5/20", "10-40/7", "1,31"},
		{"3", "*", "*/5", "9-17", "22-2"},
		{"*", "?", "1", "*/2", "*/10,5", "10-20", "L", "15W"},
		{"*", "*", "*/3", "JAN-JUN", "12"},
		{"*", "?", "0", "7", "MON-FRI", "*/2", "1/2", "5-6", "5L", "1#2"}, // the library skips the 7 of 5-7
		{"", "", "*", "2030"},
	}
	converted := 0
	rapid.Check(t, func(t *rapid.T) {
		var fields []string
		for _, of := range choices {
			fields = append(fields, rapid.SampledFrom(of).Draw(t, "field"))
		}
		schedule := strings.Join(strings.Fields(strings.Join(fields, " ")), " ")
		want, err := cronexpr.Parse(schedule)
		if err != nil {
			return
		}
		app, err := Read(File{"job.hcl", fmt.Sprintf("job \"j\" {\ntype = \"batch\"\nperiodic { cron = %q }\n"+
			"task \"t\" {\ndriver = \"docker\"\nconfig { image = \"busybox\" }\n}\n}\n", schedule)}, Options{})
		if err != nil {
			t.Fatalf("%q: %v", schedule, err)
		}
		m, err := load(app)
		if err != nil {
			t.Fatalf("%q: %v", schedule, err)
		}
		if len(m.Timers) == 0 {
			return
		}
		converted++
		got, _ := cron.Parse(m.Timers[0].Schedule, "")
		for at := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC); at.Year() == 2027; at = at.Add(53 * time.Hour) {
			if !got.Next(at).Equal(want.Next(at)) {
				t.Fatalf("after %s, %q runs at %s, and in Nomad at %s", at, schedule, got.Next(at), want.Next(at))
			}
		}
	})
	if converted < 5 {
		t.Errorf("only %d schedules were converted", converted)
	}
}

func TestPermsMakeATemplateExecutable(t *testing.T) {
	for perms, want := range map[string]bool{"755": true, "0700": true, "644": false, "0600": false, "rwx": false} {
		app := mustRead(t, withTask(fmt.Sprintf("template {\ndata = \"date\"\ndestination = \"local/run.sh\"\nperms = %q\n}",
			perms), ""), Options{})
		m, err := load(app)
		if err != nil || m.Services[0].Spec.Files[0].Executable != want {
			t.Errorf("perms %s: %v\n%s", perms, err, app.Manifest)
		}
	}
}
