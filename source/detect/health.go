package detect

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
)

const (
	// route matches a route for GET: what it is added to, and its path.
	route = "(?m)(?:\\b(\\w+)\\.(?i:get|all|route|handle|handlefunc|mapget|maphealthchecks)\\(|^\\s*get[ (])\\s*" +
		"[\"'`](?:GET )?" + routePage
	// routePage is the end of route. It begins with a literal, so it rules out most files quickly.
	routePage = "(/(?:\\{\\$\\}|_?(?:health[a-z_-]*|up|ping|livez|readyz))?)[\"'`]"
	// server matches what makes a whole server, after its name. Routes of a router can be below another path.
	server = `(?:\s*:\s*[\w.]+)?\s*:?=\s*(?:new |await )?(?:express|[fF]astify|Hono|Elysia|Flask|FastAPI|gin\.(?:Default|New)|` +
		`echo\.New|fiber\.New|http\.NewServeMux|chi\.NewRouter|mux\.NewRouter|builder\.Build)\(`
	// prefixed matches what moves the routes of a file below another path, or lets only some clients use them.
	prefixed = `basePath|[pP]refix:|StripPrefix|\.(?:Route|Mount|route)\(\s*["']/\w[^,]*,\s*(?:func|\w+\))|UsePathBase|` +
		`(?i:\.use\(\s*\w*(?:auth|jwt))|TrustedHost`
)

// answers chooses the health check of a server: a page for this purpose, or else the start page. Many servers have
// neither for sure; then it is enough that they listen.
func (l *detector) answers(endings ...string) {
	start := false
	for name, text := range l.sources(endings...) {
		if !compiled(routePage).MatchString(text) {
			continue
		}
		for _, found := range compiled(route).FindAllStringSubmatch(text, -1) {
			on, page := found[1], found[2]
			root := on == "" && matches(`(?i)sinatra`, text) || on == "http" ||
				on != "" && matches(`\b`+regexp.QuoteMeta(on)+server, text)
			switch {
			case !root || matches(prefixed, text):
			case page == "/" || page == "/{$}":
				start = true
			default:
				l.healthAt(page, name)
				return
			}
		}
	}
	l.web.Listens = !start
}

func (l *detector) healthAt(page, from string) {
	if l.web.Health == "" {
		l.web.Health = page
		l.decide("health check "+page, from)
	}
}

// portIn returns the first port in a text that can be that of a web server. The group of the pattern is its number.
func portIn(pattern, text string) int {
	for _, found := range findAll(pattern, text) {
		if n, err := strconv.ParseUint(found, 10, 16); err == nil && n >= 80 && !slices.Contains(otherPorts, int(n)) {
			return int(n)
		}
	}
	return 0
}

// commandPort returns the port that a command line sets; 0 for none.
func commandPort(line string) int {
	return portIn(`(?:\s-[pl]|[-.]port|--listen|\bPORT=|\bPORT:-|0\.0\.0\.0:|[\s=]:|[*+\]]:)[ =]?(\d{2,5})\b`, line)
}

// sourcePort returns the first port that a pattern finds in the sources, and the file.
func (l *detector) sourcePort(pattern string, endings ...string) (port int, from string) {
	for name, text := range l.sources(endings...) {
		if port := portIn(pattern, text); port != 0 {
			return port, name
		}
	}
	return 0, ""
}

// variablePort returns the port of a server that takes it from a variable: that of the example, or else a usual one.
func (l *detector) variablePort(usual int) (port int, from string) {
	for _, name := range sorted(l.uses) {
		u := l.uses[name]
		if name == "PORT" || matches(portVariable, name) {
			if port = portIn(`^[\w.]*:(\d+)$`, cmp.Or(u.example, u.fallback)); port != 0 { // it is a whole address
				l.env[name] = variable{value: ":" + strconv.Itoa(port)}
				return port, u.from + " has the variable " + name
			}
			if port = portIn(`^(\d+)$`, u.example); port == 0 {
				port = usual
			}
			return port, u.from + " has the variable " + name
		}
		if matches(`^(?:(?:APP|SERVER|HTTP|HTTP_SERVER|LISTEN|BIND)_)?ADDR(?:ESS)?$`, name) {
			if port = portIn(`:(\d+)$`, cmp.Or(u.example, u.fallback)); port != 0 {
				l.env[name] = variable{value: "0.0.0.0:" + strconv.Itoa(port)}
				return port, u.from + " has the variable " + name
			}
		}
	}
	return 0, ""
}

// serve sets the port of web to that of a stack. If nothing tells it, another platform may know; else it is a guess.
func (l *detector) serve(s stack, usual int) {
	port, from := s.port()
	for _, e := range l.platforms {
		if port == 0 && e.port != 0 {
			port, from = e.port, e.file
		}
	}
	if port == 0 {
		port, from = usual, "the usual one"
		l.check("no file tells the port of the server: it must listen on the one in the variable PORT, at all addresses")
	}
	l.listen(port, from)
}
