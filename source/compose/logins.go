package compose

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"slipway/internal/engines/engine"
)

// writeLogin moves the login out of the variables and the arguments of a database, and returns the other arguments.
func (c *converter) writeLogin(s types.ServiceConfig, d *database, arguments []string) ([]string, error) {
	var failed error
	// take removes variables and those with _FILE after their names, and returns the first value.
	take := func(names ...string) (found string) {
		for _, name := range names {
			text, file := d.env[name], c.vars.value(d.env[name+"_FILE"])
			delete(d.env, name)
			delete(d.env, name+"_FILE")
			i := slices.IndexFunc(s.Secrets, func(use types.ServiceSecretConfig) bool { return secretPath(use) == file })
			if i >= 0 {
				text = strings.TrimSuffix(c.secrets[s.Secrets[i].Source], "\n")
			} else if file != "" {
				failed = fmt.Errorf("its %s_FILE is no secret", name)
			}
			if found == "" && c.vars.value(text) != "" {
				found = text
			}
		}
		return found
	}
	service := engine.ComposeService{Env: d.env, Arguments: arguments, Take: take, Value: c.vars.value}
	l, err := d.engine.Compose.Login(&service)
	t := d.table.Table("login")
	for _, part := range [][2]string{
		{"user", l.User}, {"password", l.Password}, {"rootPassword", l.RootPassword}, {"database", l.Database},
	} {
		if part[1] != "" || part[0] == "password" {
			t.Text(part[0], c.vars.text(part[1], s.Name, part[0]))
		}
	}
	return service.Arguments, cmp.Or(failed, err)
}

// passwordAdvice says which variables to set for a database that has no password.
func (c *converter) passwordAdvice(s types.ServiceConfig) string {
	var empty []string
	app := c.vars.environment()
	for name, text := range c.environment(s) {
		switch {
		case !strings.HasSuffix(name, "_PASSWORD"):
		case text == nil && app[name] == "":
			empty = append(empty, name)
		case text != nil && c.vars.value(*text) == "":
			for _, m := range envReference.FindAllStringSubmatch(c.vars.spelled(*text), -1) {
				empty = append(empty, m[1])
			}
		}
	}
	if len(empty) == 0 {
		return "add it under environment"
	}
	return fmt.Sprintf("give %s a value in your env file and deploy with --update-env, or use slipway env set", list(empty))
}
