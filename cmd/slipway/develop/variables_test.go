package develop

import (
	"maps"
	"strings"
	"testing"
)

func TestLocalVariables(t *testing.T) {
	inShell := map[string]string{"GREETING": "shell", "PATH": "/home/ann/bin", "EDITOR": "vi", "TAG": "2", "DB_URL": "x"}
	inFile := map[string]string{
		"GREETING": "file", "KEY": "file", "OTHER": "file", "DB_URL": "postgres://localhost", "JOBS_URL": "https://queue",
		"AWS_ACCESS_KEY_ID": "minio",
	}
	for declared, want := range map[string]map[string]string{
		"[GREETING=default, KEY, PATH=/app]": {"GREETING": "shell", "KEY": "file", "TAG": "2", "JOBS_URL": "https://queue"},
		`["*"]`:                              {"GREETING": "file", "KEY": "file", "OTHER": "file", "TAG": "2", "JOBS_URL": "https://queue"},
	} {
		got, lines := localVariables(`resources: {db: {type: rds-postgres}, jobs: {type: sqs}, files: {type: s3}}
services:
  web: {image: "app:${TAG:-1}", resources: [db, jobs, files], environment: `+declared+"}", inShell, inFile)
		if said := strings.Join(lines, "\n"); !maps.Equal(got, want) ||
			!strings.Contains(said, "as the resources give them: AWS_ACCESS_KEY_ID, DB_URL") {
			t.Errorf("%s gets %v, and is told:\n%s", declared, got, said)
		}
	}
}
