package edit

import (
	"cmp"

	"go.yaml.in/yaml/v3"

	"slipway/api"
)

// UpdateCommand returns a manifest in which a service has another command.
func UpdateCommand(manifest string, service api.ServiceName, command string) (string, error) {
	d, err := parse(manifest)
	if err != nil {
		return "", err
	}
	if err := cmp.Or(d.checkService(service), checkCommand(command)); err != nil {
		return "", err
	}
	return d.put([]string{"services", string(service), "command"}, text(command))
}

// UpdateTimer returns a manifest in which the timer old, from its outline, has the settings of now. It writes only the
// settings that differ, so the others keep their form and their variables.
func UpdateTimer(manifest string, old, now Timer) (string, error) {
	d, err := parse(manifest)
	if err != nil {
		return "", err
	}
	if d.at(old.keys()...) == nil {
		return "", api.NotFound("timer", string(old.Name), names(d.at("timers")))
	}
	timer := d.tableAt(old.keys())
	if now.Schedule != old.Schedule {
		schedule := text(now.Schedule)
		schedule.Style = yaml.DoubleQuotedStyle
		set(timer, "schedule", schedule)
	}
	if now.Zone == "" {
		remove(timer, "timezone")
	} else if now.Zone != old.Zone {
		set(timer, "timezone", text(now.Zone))
	}
	if now.Service != old.Service {
		err = d.checkService(now.Service)
		set(timer, "service", text(string(now.Service)))
	}
	if now.Command != old.Command {
		err = cmp.Or(err, checkCommand(now.Command))
		set(timer, "command", text(now.Command))
	}
	if err = cmp.Or(d.err, err); err != nil {
		return "", err
	}
	return d.write()
}
