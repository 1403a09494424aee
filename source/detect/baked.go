package detect

import (
	"cmp"
	"slices"
	"strings"
)

// The build gets stand-ins for the addresses and secrets of the rack. Some settings would keep those for good.

// lateValue returns the value of a variable in the manifest, if the build does not know it; otherwise "".
func (l *detector) lateValue(name string) string {
	v := l.env[name]
	if v.generated || v.value == "" && strings.HasSuffix(name, "_URL") && l.isOfLink(name) {
		return "${" + name + "}"
	}
	return when(strings.Contains(v.value, "${"), v.value)
}

// ownAddressValue matches a value that needs nothing but an address of the app.
const ownAddressValue = `^\$\{SERVICE_\w+\}[^$]*$`

// bakeAddress passes an address of the app to the build. A variable that the user sets wins.
func (l *detector) bakeAddress(name, address, from string) {
	if !slices.ContainsFunc(l.Build.Args, func(arg string) bool { return strings.HasPrefix(arg, name+"=") }) {
		l.Build.Args = append(l.Build.Args, name+"=${"+name+":-"+address+"}")
		l.decide("the app's address in the build argument "+name, from)
	}
}

// replaceStandIns sets the variables that win over the runtimeConfig of Nuxt. Next has none for its env, so its
// build gets the real values.
func (n *node) replaceStandIns() {
	file := n.which(n.app.in("nuxt.config.*"), n.app.in("next.config.*"))
	const token = `(\w+): *\{|[{}]|(\w+): *process\.env\.(\w+)`
	var keys []string // of the objects around a token
	for _, found := range compiled(token).FindAllStringSubmatch(n.code(file), -1) {
		value, at := n.lateValue(found[3]), slices.Index(keys, "runtimeConfig")
		switch {
		case found[0] == "}":
			keys = keys[:max(len(keys)-1, 0)]
		case found[3] == "":
			keys = append(keys, found[1])
		case value != "" && at >= 0:
			name := strings.Join(slices.Concat([]string{"nuxt"}, keys[at+1:], found[2:3]), "_")
			n.set(strings.ToUpper(compiled(`([a-z\d])([A-Z])`).ReplaceAllString(name, "${1}_$2")), value, file)
		case value == "" || cmp.Or(keys...) != "env":
		case matches(ownAddressValue, value) || n.env[found[3]].generated:
			u := n.about(found[3], file)
			u.read, u.baked = true, true
		default:
			n.check("%s puts %s into the build, which cannot know the address of a database: remove it from env there",
				file, found[3])
		}
	}
}

// checkBaked finds the variables that a server of SvelteKit takes from the build, where it would keep stand-ins.
func (n *node) checkBaked() {
	if !n.app.uses("@sveltejs/kit") {
		return
	}
	for file, text := range n.sources(scriptEndings...) {
		names := findAll(`import\s*\{([^{}]*)\}\s*from\s*["']\$env/static/private`, text)
		for _, name := range findAll(`\b([A-Z][A-Z0-9_]+)`, strings.Join(names, ",")) {
			u := n.about(name, file)
			u.read, u.strict, u.baked = true, true, true
			n.check("%s takes variables from the build, which cannot know the address of a database: import "+
				"them from $env/dynamic/private", file)
		}
	}
}
