package draft

import (
	"strings"

	"slipway/api"
	"slipway/api/pattern"
)

var (
	notInName     = pattern.New(`[^a-z0-9]+`)
	notInVariable = pattern.New(`[^A-Z0-9]+`)
)

// Name makes a name for a manifest from any text.
func Name(text string) string {
	name := strings.Trim(notInName.ReplaceAllString(strings.ToLower(text), "-"), "-")
	if name == "" || name[0] <= '9' {
		name = "s" + name
	}
	return strings.TrimRight(name[:min(len(name), api.NameMax)], "-")
}

// Variable makes the name of a variable from any text.
func Variable(text string) string {
	name := strings.Trim(notInVariable.ReplaceAllString(strings.ToUpper(text), "_"), "_")
	if name == "" || name[0] <= '9' {
		name = "V" + name
	}
	return name
}
