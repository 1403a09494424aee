package compose

import (
	"slices"
	"strconv"
	"strings"

	"slipway/api"
	"slipway/api/managed"
	"slipway/api/pattern"
	"slipway/manifest"
	"slipway/source/draft"
)

// movedValue matches a value of the manifest that is only a reference to a value of the Compose file.
var movedValue = pattern.New(`^\$\{(` + manifest.FileValuePrefix + `\w+)\?\}$`)

// moveValues moves what may be secret out of the manifest, into variables of the app. The rack encrypts those.
func (c *converter) moveValues() {
	manifest.ReplaceValues(c.top.Node, func(at manifest.ValuePlace, value string) string {
		if at.Login { // a login names its variable, and needs it without an operator
			return "${" + c.vars.move(at, value) + "}"
		}
		var b strings.Builder
		if api.IsShared(value) || managed.IsReference(value) { // as a variable, it would fetch a secret of the rack
			b.WriteString(value[:1])
			value = value[1:]
		}
		for _, part := range cutAddresses(value) {
			b.WriteString("${" + c.vars.move(at, part) + "?}")
		}
		return b.String()
	})
}

// cutAddresses cuts a value within each ${SERVICE_, which the rack would fill in if one variable had all of it.
func cutAddresses(value string) (parts []string) {
	for {
		at := strings.Index(value, "${SERVICE_")
		if at < 0 {
			return append(parts, value)
		}
		parts, value = append(parts, value[:at+1]), value[at+1:]
	}
}

// move returns the name of a new variable with a value.
func (v *variables) move(at manifest.ValuePlace, value string) string {
	const nameMax = 200
	words := slices.DeleteFunc(slices.Clone(at.Keys), func(key string) bool {
		return slices.Contains([]string{"services", "resources", "variables", "environment", "value"}, key)
	})
	base := manifest.FileValuePrefix + draft.Variable(strings.Join(words, "_"))
	base = base[:min(len(base), nameMax)]
	name := base
	for n := 2; hasKey(v.derived, name); n++ {
		name = base + "_" + strconv.Itoa(n)
	}
	v.derived[name] = value
	return name
}
