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

// askForAddress makes a variable required if the build would keep a stand-in for the app's address in it. A live app
// keeps deploying without it.
func (l *detector) askForAddress(name string, u *use) {
	if !u.baked || !matches(ownAddressValue, l.env[name].value) {
		return
	}
	if l.LiveResources == nil {
		l.env[name] = variable{required: true}
	}
	l.check("the build keeps %s, so links lead to localhost without it: run slipway env set %[1]s=https://...", name)
}

// standInHost is the host in the links of a static site, until its server replaces it.
const standInHost = "address-of-the-site.invalid"

// buildWithStandIn gives a generator an address that the server replaces with the one in each request. That also fits
// domains that are added later, clones and promotions. A variable that the user sets wins.
func (l *detector) buildWithStandIn(name string, u *use) {
	u.baked = true
	u.standIn = "https://" + standInHost + when(strings.HasSuffix(cmp.Or(u.fallback, u.example), "/"), "/")
	l.decide("links lead to the host of each request, unless you set "+name, u.reader)
}

// hostFilter returns the settings with which nginx replaces standInHost; "" if no page has it.
func (l *detector) hostFilter() string {
	if !slices.ContainsFunc(sorted(l.uses), func(name string) bool { return l.uses[name].standIn != "" }) {
		return ""
	}
	return `  sub_filter ` + standInHost + ` \$http_host;
  sub_filter_once off;
  sub_filter_last_modified on;
  sub_filter_types text/xml text/plain text/css application/atom+xml application/rss+xml application/json
    application/javascript;
`
}

// replaceStandIns sets the variables that win over the runtimeConfig of Nuxt. Next has none for its env, so its
// build needs the real values.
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
