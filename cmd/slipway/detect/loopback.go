package detect

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"
)

// Many sources take for granted that the browser is on the machine of the server. The image gets copies that do not.

// leaveLoopback is for a server that listens only for its own container, where no request arrives. It returns the step
// that changes the address in the image. The group of the pattern is the address.
func (l *detector) leaveLoopback(pattern string, endings ...string) string {
	name, address := l.search(pattern, endings...)
	if name == "" {
		return ""
	}
	call := compiled(pattern).FindString(l.code(name))
	call = call[strings.LastIndex(call, "\n")+1:]
	at := strings.LastIndex(call, address)
	all := cmp.Or(when(strings.Contains(address, ","), "0, 0, 0, 0"), "0.0.0.0")
	return l.listenEverywhere(name, call, call[:max(at, 0)]+all+call[max(at, 0)+len(address):])
}

// listenEverywhere returns the step that replaces a text in a file, so that its server gets requests.
func (l *detector) listenEverywhere(name, text, with string) string {
	if l.own != nil {
		l.lacks = "a server that listens at all addresses"
		l.check("%s listens on localhost, where no request arrives; use 0.0.0.0", name)
		return ""
	}
	l.decide("0.0.0.0 in the image", name+" listens on localhost")
	return l.replaceStep(name, text, with)
}

// replaceStep returns the step that replaces a text in the image's copy of a file.
func (l *detector) replaceStep(name, text, with string) string {
	return "RUN sed -i " + commandLine([]string{replacement(text, with), "/" + path.Join(l.sourceDir(), name)}) + "\n"
}

// replacement returns the script for sed that replaces a text.
func replacement(text, with string) string {
	return "s|" + compiled(`[\[\]\\.*^$|]`).ReplaceAllString(text, `\$0`) + "|" +
		compiled(`[\\&|]`).ReplaceAllString(with, `\$0`) + "|"
}

// sourceDir returns the directory that has the source in our image, or in its stage for the build.
func (l *detector) sourceDir() string {
	return cmp.Or(when(l.workdir == phpRoot, phpRoot[1:]), when(l.which("go.mod", "Cargo.toml") != "", "src"), "app")
}

// openUp returns the step that lets a server for Node listen at all addresses. The default of Fastify is localhost.
func (n *node) openUp() string {
	const address = `["'](` + local + `)["']`
	if strings.Contains(n.server+n.ownStart(), "fastify start") {
		n.set("FASTIFY_ADDRESS", "0.0.0.0", "fastify start listens on localhost")
	}
	name, call := n.search(`(\.listen\(\s*\{\s*port[^{}]*\})`, scriptEndings...)
	if name != "" && n.app.uses("fastify") && !strings.Contains(call, "host") {
		return n.listenEverywhere(name, ".listen({", `.listen({ host: "0.0.0.0",`)
	}
	if name, call = n.search(`(?s)new FastifyAdapter.*(\.listen\([^(),\n]+)\)`, ".ts"); name != "" {
		return n.listenEverywhere(name, call+")", call+`, "0.0.0.0")`)
	}
	pattern := `\.listen\([^()]*` + address + `|(?i:hapi\.server|serve)\(\{[^{}]*\bhost(?:name)?: *` + address
	if _, host := n.search(`\.listen\(\w+, *(\w+)[,)]`, scriptEndings...); host != "" {
		pattern += `|(?:const|let|var) ` + host + ` *= *` + address
	}
	return n.leaveLoopback(pattern, scriptEndings...)
}

// distrustsRouters returns a source whose cookies need HTTPS, if the server does not believe the routers that it has
// that.
func (l *detector) distrustsRouters() string {
	name := l.inSource(`(?s)(?:express-|cookie-|@fastify/)session.*\bsecure: *(?:true|[\w.]*(?:env|config)\.|is|in)`)
	return when(name != "" && l.inSource(`trust proxy|trustProxy|\bproxy: *true`) == "", name)
}

// trustRouters returns the step that lets Express or Fastify believe them.
func (n *node) trustRouters() string {
	const makes = `(= express\(\)|= [fF]astify\(\{)`
	name := n.inSource(makes)
	if n.own != nil || name == "" || n.distrustsRouters() == "" {
		return ""
	}
	n.decide("the image trusts the routers", n.distrustsRouters()+" sends its cookie only over HTTPS")
	if call := find(makes, n.code(name)); strings.HasSuffix(call, "{") {
		return n.replaceStep(name, call, call+" trustProxy: true,")
	}
	return n.replaceStep(name, "= express()", `= express().set("trust proxy", 1)`)
}

// relink adds the steps that let the pages of a server call it by a path, where they have its port on localhost.
func (l *detector) relink(port int) {
	for name, text := range l.sources(slices.Concat(scriptEndings, pageEndings)...) {
		if !matches(`(?:^|/)(?:public|static|views|templates)/|^(?:client|frontend)/src/`, name) {
			continue
		}
		all := slices.Compact(findAll(`(\w+://(?:`+local+`)[:\d]*)`, text))
		if len(all) == 1 && matches(fmt.Sprint(`^http:.*:`, port, `$`), all[0]) && !strings.Contains(text, "new URL(") {
			l.patch += strings.Replace(l.replaceStep(name, all[0], ""), "||'", "||g'", 1)
			l.relinked = append(l.relinked, name)
			l.decide("pages call the app at its own address", name+" has "+all[0])
		}
	}
}
