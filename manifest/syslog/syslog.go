// Package syslog reads where a resource of the type syslog sends the lines of its app.
package syslog

import (
	"cmp"
	"errors"
	"strings"

	"slipway/api"
	"slipway/api/endpoint"
)

// Target returns the target of a resource. given is its URL in the environment, which replaces the one in the options.
func Target(given string, options map[string]string) (*api.DrainTarget, error) {
	t := &api.DrainTarget{URL: cmp.Or(given, option(options, "url")), Template: option(options, "format"), Guarded: true}
	if t.URL == "" {
		return nil, errors.New("it has no url; add one under options, such as tcp+tls://logs.example.com:6514")
	}
	if t.Template != "" && !strings.Contains(t.Template, "{MESSAGE}") {
		return nil, errors.New("its format has no {MESSAGE}, which stands for the log line")
	}
	e, err := endpoint.Of(*t)
	if err == nil && e.Format != endpoint.Syslog {
		err = errors.New("its url must begin with tcp, udp, tls or tcp+tls; for other services, use: slipway rack drains add")
	}
	return t, err
}

// IsOption reports whether a resource of the type syslog has an option.
func IsOption(name string) bool {
	return strings.EqualFold(name, "url") || strings.EqualFold(name, "format")
}

// option returns an option. Convox writes its names with a capital letter in commands.
func option(options map[string]string, name string) string {
	for key, value := range options {
		if strings.EqualFold(key, name) {
			return strings.TrimSpace(value)
		}
	}
	return ""
}
