package detect

import (
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"slipway/api"
)

// procfile reads the process types of a Procfile.
func (l *detector) procfile() error {
	types := regexp.MustCompile(`(?m)^([A-Za-z][\w-]*):[ \t]*(.+)$`).FindAllStringSubmatch(l.read("Procfile"), -1)
	for _, t := range types {
		name, command := strings.ToLower(strings.ReplaceAll(t[1], "_", "-")), strings.TrimSpace(t[2])
		if name == "release" {
			l.Services[0].Release = command
			l.decide(name+": "+command, "Procfile")
		} else if err := l.process(name, command, "Procfile"); err != nil {
			return err
		}
	}
	return nil
}

// kinds are the databases and caches that the rack runs, by the name of their image.
var kinds = map[string]string{"postgres": "postgres", "postgis": "postgis", "mysql": "mysql", "mariadb": "mariadb",
	"redis": "redis", "valkey": "redis", "memcached": "memcached"}

// compose takes the databases of a compose file.
func (l *detector) compose() error {
	for _, name := range []string{"compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml"} {
		var doc struct {
			Services map[string]struct {
				Image string
				Build any
			}
		}
		text := l.read(name)
		if text == "" {
			continue
		}
		if err := yaml.Unmarshal([]byte(text), &doc); err != nil {
			return api.Errorf(api.CodeInvalid, "%s: %w", name, err)
		}
		var rest []string
		for service, s := range doc.Services {
			image, _, _ := strings.Cut(s.Image[strings.LastIndex(s.Image, "/")+1:], ":")
			if kind := kinds[image]; kind != "" {
				l.need(kind, "service "+service+" in "+name)
			} else if service != "web" && service != "app" {
				rest = append(rest, service)
			}
		}
		if slices.Sort(rest); len(rest) > 0 {
			l.check("these services of %s are not in slipway.yml yet: %s", name, strings.Join(rest, ", "))
		}
		return nil
	}
	return nil
}
