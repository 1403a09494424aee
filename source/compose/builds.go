package compose

import (
	"cmp"
	"slices"

	"github.com/compose-spec/compose-go/v2/types"

	"slipway/source/draft"
)

// writeBuildInputs writes the arguments and the secrets of a build. As in Docker, it gets nothing else of the app.
func (c *converter) writeBuildInputs(t *draft.Table, service string, b *types.BuildConfig) {
	t.Some("args", c.buildArguments(service, b))
	byID := map[string]string{}
	for _, use := range b.Secrets {
		byID[cmp.Or(use.Target, use.Source)] = c.secrets[use.Source]
	}
	for _, id := range sortedKeys(byID) {
		t.Table("secrets").Text(id, c.vars.text(byID[id], service, "secret", id))
	}
	if !c.memory.BuildsGetVariables {
		t.Flag("appVariables", false)
	}
}

func (c *converter) buildArguments(service string, b *types.BuildConfig) (args []string) {
	for _, key := range sortedKeys(b.Args) {
		name := c.vars.value(key)
		if value := b.Args[key]; value != nil {
			args = append(args, name+"="+c.vars.text(*value, service, "arg", name))
		} else if value, ok := c.vars.constant(name); ok {
			args = append(args, name+"="+c.vars.text(value, service, "arg", name))
		} else if _, ok := c.vars.lookup(name); ok {
			args = append(args, name+"="+c.vars.text(c.vars.refer(name)))
		} else if !c.memory.BuildsGetVariables { // it gets the variable as soon as the app has one
			args = append(args, name)
		}
	}
	return args
}

// namedByBuild returns the variables that the build of a service takes by their names. No env file may claim those.
func (c *converter) namedByBuild(s types.ServiceConfig) (names []string) {
	if c.dockerfile(s) == "" {
		return nil
	}
	for _, key := range sortedKeys(s.Build.Args) {
		if s.Build.Args[key] == nil {
			names = append(names, c.vars.value(key))
		}
	}
	for _, use := range s.Build.Secrets {
		if name := c.project.Secrets[use.Source].Environment; name != "" {
			names = append(names, name)
		}
	}
	return names
}

// readBuildSecrets gives each secret of a service's build a variable of the app.
func (c *converter) readBuildSecrets(s types.ServiceConfig) {
	if c.dockerfile(s) == "" {
		return
	}
	for _, use := range s.Build.Secrets {
		secret := c.project.Secrets[use.Source]
		if !hasKey(c.secrets, use.Source) {
			c.secrets[use.Source] = c.readSecret(use.Source, secret)
		}
		if name := secret.Environment; name != "" && !c.inEnvFile(name) { // so env_file: .env does not pass it on
			c.memory.Secrets["$"+name] = secretMemory{Variable: name}
		}
	}
}

// inEnvFile reports whether a variable of the app comes from an env file of a service.
func (c *converter) inEnvFile(variable string) bool {
	return slices.ContainsFunc(sortedKeys(c.memory.EnvFiles), func(file string) bool {
		return c.memory.EnvFiles[file][variable] == variable
	})
}
