package engines

import (
	"maps"
	"net/url"
	"slices"
)

// Elsewhere returns the variables with which Console, Export and Import reach a resource that runs elsewhere. kind is
// the type of its image, and address its URL with the password.
func Elsewhere(kind, address string) (map[string]string, error) {
	u, err := url.Parse(address)
	if err != nil {
		return nil, err
	}
	if elsewhere := Of(kind).Elsewhere; elsewhere != nil {
		return elsewhere(u), nil
	}
	return map[string]string{"RESOURCE_HOST": u.Hostname(), "RESOURCE_PORT": u.Port()}, nil
}

// LoginText returns the variables of Elsewhere as the commands of Tools.Between read them.
func LoginText(variables map[string]string) string {
	text := ""
	for _, name := range slices.Sorted(maps.Keys(variables)) {
		text += name + "=" + variables[name] + "\n"
	}
	return text + "\n"
}
