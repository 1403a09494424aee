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

// replaceStandIns sets the variables that win over the runtimeConfig of Nuxt. Next has none for its env.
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
		case value != "" && cmp.Or(keys...) == "env":
			n.check("%s puts %s into the build, which has only a stand-in for it: remove it from env there", file, found[3])
		}
	}
}

// checkBaked warns of a server of SvelteKit that takes its variables from the build. It would keep the stand-ins.
func (n *node) checkBaked() {
	if !n.app.uses("@sveltejs/kit") {
		return
	}
	for file, text := range n.sources(scriptEndings...) {
		names := findAll(`import\s*\{([^{}]*)\}\s*from\s*["']\$env/static/private`, text)
		for _, name := range findAll(`\b([A-Z][A-Z0-9_]+)`, strings.Join(names, ",")) {
			u := n.about(name, file)
			u.read, u.strict, u.baked = true, true, true
			n.check("%s takes variables from the build, which does not know the rack's addresses and secrets: import "+
				"them from $env/dynamic/private", file)
		}
	}
}
