package nomad

import (
	"fmt"
	"strings"
	"testing"
)

// taskWithPort returns a task that has its port among its resources, as before Nomad 0.12.
func taskWithPort(name string, static, to int) string {
	return fmt.Sprintf(`task %q {
		driver = "docker"
		config {
			image = "busybox"
			port_map = { main = %d }
		}
		env { OWN = "${NOMAD_PORT_main}" }
		resources {
			network {
				port "main" { static = %d }
			}
		}
	}
	`, name, to, static)
}

func TestTasksMayGiveTheirPortsTheSameLabel(t *testing.T) {
	f := File{"job.hcl", "job \"j\" {\ngroup \"g\" {\n" + taskWithPort("site", 8000, 3000) +
		taskWithPort("store", 15432, 5432) + "}\n}\n"}
	text := comment.ReplaceAllString(mustRead(t, f, given).Manifest, "")
	site, store, _ := strings.Cut(text, "\n  store:")
	for _, c := range [][3]string{
		{site, "{host: 8000, port: 3000,", `OWN: "3000"`}, {store, "{host: 15432, port: 5432,", `OWN: "5432"`},
	} {
		if !strings.Contains(c[0], c[1]) || !strings.Contains(c[0], c[2]) || strings.Count(c[0], "{host:") != 2 {
			t.Errorf("want only %s and %s in:\n%s", c[1], c[2], c[0])
		}
	}
}

func TestAMappingWithoutEffectIsNamed(t *testing.T) {
	task := strings.Replace(taskWithPort("site", 80, 3000), "${NOMAD_PORT_main}", "a", 1)
	for kind, task := range map[string]string{
		"system": task, "service": strings.Replace(task, "static = 80", "to = 4000", 1),
	} {
		f := File{"job.hcl", fmt.Sprintf("job \"j\" {\ntype = %q\ngroup \"g\" {\n%s}\n}\n", kind, task)}
		if lost, _ := silent(f, given, mustRead(t, f, given)); len(lost) > 0 {
			t.Errorf("a %s job loses %q", kind, lost)
		}
	}
}
