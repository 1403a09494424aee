package manifest

import (
	"fmt"
	"strings"
	"testing"
)

func TestTheBackupsOfAnApp(t *testing.T) {
	const app = `
resources:
  db: {type: postgres}
  jobs: {type: redis}
  files: {type: s3, options: {schedule: "0 * * * *"}}
services:
  web: {image: app, volumes: [/data]}
  cache: {image: app, volumes: [/data], backups: 0}
backups: `
	for _, c := range []struct {
		backups string
		want    []string
	}{
		{`{}`, []string{`web "" 0s`, `jobs "" 0s`, `files "0 * * * *" 0s`}},
		{`{restoreAfter: 10m}`, []string{`web "*/5 * * * *" 10m0s`, `jobs "*/5 * * * *" 10m0s`,
			`files "0 * * * *" 10m0s`, `cache "" 0s`, `db "" 0s`, "does not cover the database db"}},
		{`{schedule: "*/15 * * * *"}`, []string{`web "*/15 * * * *" 0s`, `db "" 0s`}},
		{`{restoreAfter: 10}`, []string{"backups.restoreAfter must be"}},
		{`{schedule: "* * * * *"}`, []string{"at least five minutes apart"}},
		{`{schedule: "0,1 * * * *"}`, []string{"at least five minutes apart"}},
		{`{schedule: "1,59 7,8 * * *"}`, []string{"at least five minutes apart"}},
		{`{schedule: often}`, []string{"cannot be read"}},
	} {
		m, err := Load(app+c.backups, Options{})
		got := fmt.Sprintln(err)
		if err == nil {
			got = fmt.Sprintln(m.Warnings)
			for _, spec := range specsWithData(m) {
				got += fmt.Sprintf("%s %q %s\n", spec.Name, spec.BackupSchedule, spec.RestoreAfter)
			}
		}
		for _, want := range c.want {
			if !strings.Contains(got, want) {
				t.Errorf("%s: no %s in:\n%s", c.backups, want, got)
			}
		}
	}
}
