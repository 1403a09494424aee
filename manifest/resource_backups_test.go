package manifest

import (
	"fmt"
	"strings"
	"testing"
)

func TestHistoryAndSchedule(t *testing.T) {
	for resource, want := range map[string]string{
		`postgres`:                         `7 days, ""`,
		`postgis, options: {history: 30}`:  `30 days`,
		`postgres, options: {history: 0}`:  `0 days`,
		`postgres, options: {backups: 0}`:  `0 days`,
		`postgres, options: {history: 7d}`: "history must be how many days",
		`mysql, options: {history: 3}`:     "3 days",
		`redis, options: {history: 3}`:     "a redis cannot be restored to a point in time",

		`postgres, options: {history: 3, backups: 0}`:  "turns its history off too",
		`mysql, options: {schedule: "30 */6 * * *"}`:   `7 days, "30 */6 * * *"`,
		`postgres, options: {schedule: nightly}`:       "cannot be read",
		`postgres, options: {schedule: "*/5 * * * *"}`: "at most once an hour",
		`postgres, options: {schedule: "0 0 30 2 *"}`:  "the schedule of its backups",
	} {
		m, err := Load("resources: {db: {type: "+resource+"}}", Options{})
		got := fmt.Sprint(err)
		if err == nil {
			spec := m.Resources[0].Service.Spec
			got = fmt.Sprintf("%d days, %q", spec.HistoryDays(), spec.BackupSchedule)
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %s", resource, got, want)
		}
	}
}
