package edit

import (
	"strings"

	"go.yaml.in/yaml/v3"

	"slipway/api"
	"slipway/api/pattern"
)

// Outline is what a manifest runs, as it is written: variables are not filled in.
type Outline struct {
	Services   []Service
	Timers     []Timer
	Migrations []Migration
}

// Service is a service in an Outline. Port is "" if it has none, and Command if it runs that of its image.
type Service struct {
	Name          api.ServiceName
	Port, Command string
	HasVolumes    bool
}

// OutlineOf reads the outline of a manifest.
func OutlineOf(manifest string) (o Outline, err error) {
	d, err := parseExpanded(manifest)
	if err != nil {
		return o, err
	}
	for _, name := range names(d.at("services")) {
		n, service := d.at("services", name), api.ServiceName(name)
		port := find(n, "port")
		if long := find(port, "port"); long != nil {
			port = long
		}
		o.Services = append(o.Services, Service{Name: service, Port: written(port), Command: written(find(n, "command")),
			HasVolumes: find(n, "volumes") != nil || find(n, "volumeOptions") != nil})
		if command := written(d.at(Migration{Service: service}.keys()...)); command != "" {
			o.Migrations = append(o.Migrations, Migration{service, command})
		}
	}
	for _, name := range names(d.at("timers")) {
		of := func(key string) string { return written(d.at("timers", name, key)) }
		o.Timers = append(o.Timers, Timer{Name: api.TimerName(name), Service: api.ServiceName(of("service")),
			Schedule: of("schedule"), Zone: of("timezone"), Command: of("command")})
	}
	return o, nil
}

var plainWord = pattern.New(`^[\w@%+=:,./-]+$`)

// written returns a value, which may be nil, as a user would type it. A list of words becomes a command line.
func written(n *yaml.Node) string {
	if n == nil || n.ShortTag() == "!!null" {
		return ""
	}
	if n.Kind != yaml.SequenceNode {
		return strings.ReplaceAll(n.Value, "$${", "${")
	}
	var line []string
	for _, item := range n.Content {
		word := written(item)
		if !plainWord.MatchString(word) {
			word = "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
		}
		line = append(line, word)
	}
	return strings.Join(line, " ")
}
