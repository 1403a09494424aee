package shell

import "strings"

// NamedValues reads the values of a flag, or arguments, of the form NAME=VALUE. It refuses two different values for one
// name. Its errors leave out the values, which may be secrets.
func NamedValues(what string, args []string) (map[string]string, error) {
	all := map[string]string{}
	for i, arg := range args {
		name, value, ok := strings.Cut(arg, "=")
		if !ok || name == "" {
			return nil, Usage("write %s as NAME=VALUE; number %d is not", what, i+1)
		}
		if before, twice := all[name]; twice && before != value {
			return nil, Usage("%s gives %q two different values; remove one", what, name)
		}
		all[name] = value
	}
	return all, nil
}
