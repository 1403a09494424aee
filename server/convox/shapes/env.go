package shapes

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"slipway/api"
)

// Clients of Convox handle an environment as text, with one NAME=value per line. To change one variable, they read the
// text, keep the lines that look like variables, and send everything back. That breaks values with several lines: only
// the first line remains, and each further line with a "=" becomes a variable. So this code compares what a client
// sends with what it received. The difference is what the user wants.

// EnvText formats an environment, sorted by name. Values with several lines come first, so that their lines cannot
// hide another variable.
func EnvText(env map[string]string) string {
	several := func(name string) int { return min(strings.Count(env[name], "\n"), 1) }
	names := slices.SortedFunc(maps.Keys(env), func(a, b string) int {
		return cmp.Or(several(b)-several(a), strings.Compare(a, b))
	})
	for i, name := range names {
		names[i] = name + "=" + env[name]
	}
	return strings.Join(names, "\n")
}

// cutLine parses a variable as clients do, which remove "\r" from the end of a line.
func cutLine(line string) (name, value string, ok bool) {
	name, value, ok = strings.Cut(strings.TrimRight(line, "\r"), "=")
	name = strings.TrimSpace(name)
	return name, value, ok && name != ""
}

// ParseEnv parses an environment from a client. A line without "=" is an error, because it would be lost.
func ParseEnv(text string) (map[string]string, error) {
	env := map[string]string{}
	for n, line := range strings.Split(text, "\n") {
		if strings.TrimSpace(line) == "" {
			continue
		}
		name, value, ok := cutLine(line)
		if !ok {
			return nil, api.Errorf(api.CodeInvalid,
				"line %d of the environment is not of the form NAME=value; for values of several lines, use: slipway env set", n+1)
		}
		env[name] = value
	}
	return env, nil
}

// IntendedEnv returns the environment that the user wants, if the client received old and sent back sent. A variable
// that comes back as it was shown is unchanged, and keeps all its lines.
func IntendedEnv(old, sent map[string]string) map[string]string {
	seen := map[string]string{}
	for line := range strings.SplitSeq(EnvText(old), "\n") {
		if name, value, ok := cutLine(line); ok {
			seen[name] = value
		}
	}
	env := map[string]string{}
	for name, value := range sent {
		shown, known := seen[name]
		whole, exists := old[name]
		switch {
		case !known || value != shown:
			env[name] = value
		case exists:
			env[name] = whole
		} // else it is a line of another value
	}
	return env
}

// EnvDifference returns the changes between two environments: the variables to set, and the names to remove if they are
// still in there.
func EnvDifference(from, to, there map[string]string) (set map[string]string, unset []string) {
	set = map[string]string{}
	for name, value := range to {
		if old, was := from[name]; !was || old != value {
			set[name] = value
		}
	}
	for name := range from {
		_, stays := to[name]
		if _, is := there[name]; is && !stays {
			unset = append(unset, name)
		}
	}
	slices.Sort(unset)
	return set, unset
}
