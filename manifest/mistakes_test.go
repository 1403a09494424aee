package manifest

import (
	"fmt"
	"strings"
	"testing"
)

// TestMistakesRefuseOnlyNewBuilds: a manifest whose meaning is open still loads, so that its releases keep running.
func TestMistakesRefuseOnlyNewBuilds(t *testing.T) {
	const db = "services: {web: {resources: [db]}}\nresources: {db: {type: postgres, options: {%s}}}"
	for text, refusal := range map[string]string{
		"services: {a: {port: 80, domain: x.example.org}, b: {port: 80, domain: X.example.org}}":   "also belongs to service a",
		"services: {a: {port: 80, domain: x.example.org}, b: {port: 80, domain: x.example.org/b}}": "",
		"services: {a: {port: 80, domain: 'x.example.org,x.example.org'}}":                         "",

		"services: {web: {command: 'rm -r ${DIR%/}/cache'}}":                        "begin it with $${",
		"services: {web: {command: 'rm -r $${DIR%/}/cache'}}":                       "",
		"services: {web: {command: 'serve --password $$PASSWORD'}}":                 "write $PASSWORD",
		"services: {web: {command: [psql, -c, 'DO $$BEGIN NULL; END$$']}}":          "",
		"services: {web: {command: [serve, --password, pa$$word]}}":                 "",
		"services: {web: {command: 'touch /tmp/$$PID', docker: {restart: always}}}": "",

		fmt.Sprintf(db, "durable: ture"):                                   "durable must be true or false",
		fmt.Sprintf(db, "copies: 9"):                                       "copies must be from 1 to 5",
		fmt.Sprintf(db, "durabel: true"):                                   `did you mean "durable"?`,
		fmt.Sprintf(db, "verison: 16"):                                     `did you mean "version"?`,
		fmt.Sprintf(db, "copies: 2"):                                       "",
		fmt.Sprintf(db, "class: db.t3.small, encrypted: true, iops: 1000"): "",
	} {
		m, err := Load(text, Options{})
		if err != nil {
			t.Errorf("%s does not load: %v", text, err)
			continue
		}
		if err := m.CheckSlips(); (err != nil) != (refusal != "") || !strings.Contains(fmt.Sprint(err), refusal) {
			t.Errorf("%s: a new build gets %v, want %q", text, err, refusal)
		}
	}
}
