package detect

import (
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/moby/buildkit/frontend/dockerfile/instructions"
	"github.com/moby/buildkit/frontend/dockerfile/parser"
	"github.com/moby/buildkit/frontend/dockerfile/shell"
)

// declared is what a stage of a Dockerfile declares, with the stages that it is built on.
type declared struct {
	env     map[string]string
	ports   []int // for TCP; those of later instructions first
	volumes []string
}

// declaredBy reads the last stage of a Dockerfile. It skips what it cannot read: the build will say what is wrong
// there.
func declaredBy(text string) *declared {
	d := &declared{env: map[string]string{}}
	parsed, err := parser.Parse(strings.NewReader(text))
	if err != nil {
		return d
	}
	lex, global, stages := shell.NewLex(parsed.EscapeToken), d.env, map[string]*declared{}
	expand := func(word string) string {
		var env []string
		for name, value := range d.env {
			env = append(env, name+"="+value)
		}
		result, err := lex.ProcessWordWithMatches(word, shell.EnvsFromSlice(env))
		if err != nil || len(result.Unmatched) > 0 && !strings.Contains(word, ":-") {
			return word // a variable of the base image
		}
		return result.Result
	}
	for _, node := range parsed.AST.Children {
		instruction, err := instructions.ParseInstruction(node)
		if err != nil {
			continue
		}
		switch c := instruction.(type) {
		case *instructions.Stage:
			d = stages[strings.ToLower(c.BaseName)].derive()
			stages[c.Name] = d
		case instructions.Command:
			d.apply(c, expand, global)
		}
	}
	return d
}

// derive returns the start of a stage that is built on d, which is nil for an image.
func (d *declared) derive() *declared {
	if d == nil {
		return &declared{env: map[string]string{}}
	}
	return &declared{env: maps.Clone(d.env), ports: slices.Clone(d.ports), volumes: slices.Clone(d.volumes)}
}

// apply adds an instruction. global has the arguments from before the first stage.
func (d *declared) apply(command instructions.Command, expand func(string) string, global map[string]string) {
	switch c := command.(type) {
	case *instructions.EnvCommand:
		for _, pair := range c.Env {
			d.env[pair.Key] = expand(pair.Value)
		}
	case *instructions.ArgCommand:
		for _, arg := range c.Args {
			if arg.Value != nil {
				d.env[arg.Key] = expand(*arg.Value)
			} else if value, ok := global[arg.Key]; ok {
				d.env[arg.Key] = value
			}
		}
	case *instructions.VolumeCommand:
		for _, v := range c.Volumes {
			d.volumes = append(d.volumes, expand(v))
		}
	case *instructions.ExposeCommand:
		var ports []int
		for _, p := range c.Ports {
			n, err := strconv.ParseUint(strings.TrimSuffix(strings.ToLower(expand(p)), "/tcp"), 10, 16)
			if err == nil && n > 0 && !slices.Contains(ports, int(n)) && !slices.Contains(d.ports, int(n)) {
				ports = append(ports, int(n))
			}
		}
		d.ports = append(ports, d.ports...)
	}
}

var (
	// webPorts are where web servers usually listen, the most usual first.
	webPorts = []int{80, 8080, 3000, 8000, 5000, 4000}
	// otherPorts speak other protocols than plain HTTP: FTP, SSH, mail, DNS, TLS, databases, a debugger.
	otherPorts = []int{21, 22, 2022, 2222, 10022, 25, 110, 143, 465, 587, 993, 995, 53, 443, 8443, 3306, 5432, 6379, 11211,
		27017, 9229}
)

// exposed returns the port for requests among those of the app's own Dockerfile; 0 if there is none.
func (l *detector) exposed(name string, ports []int) int {
	candidates := slices.DeleteFunc(slices.Clone(ports), func(p int) bool { return slices.Contains(otherPorts, p) })
	switch {
	case len(ports) == 0:
		l.check("%s has no EXPOSE: set the port of web in slipway.yml, if it answers requests", name)
		return 0
	case len(candidates) == 0:
		l.check("%s exposes no port for plain HTTP, only %s: set the port of web in slipway.yml, if it answers requests", name,
			listed(ports))
		return 0
	}
	port := candidates[0]
	if at := slices.IndexFunc(webPorts, func(p int) bool { return slices.Contains(candidates, p) }); at >= 0 {
		port = webPorts[at]
	}
	l.decide("port "+strconv.Itoa(port), "EXPOSE in "+name)
	if len(ports) > 1 {
		l.check("%s exposes %s, and requests go to %d: change the port if that is wrong; others need ports or a balancer", name,
			listed(ports), port)
	}
	return port
}

func listed(ports []int) string {
	var words []string
	for _, p := range slices.Sorted(slices.Values(ports)) {
		words = append(words, strconv.Itoa(p))
	}
	return strings.Join(words, ", ")
}

// keepDeclared gives web a volume for each VOLUME of the app's own Dockerfile that it has none for.
func (l *detector) keepDeclared() {
	web := &l.Services[0]
	slices.Sort(l.declared) // a directory before those in it
	for _, dir := range l.declared {
		if !path.IsAbs(dir) || strings.ContainsAny(dir, "$:") || path.Clean(dir) == "/" {
			l.check("%s has VOLUME %s: add its path under volumes in slipway.yml, or its files are lost", l.dockerfile, dir)
			continue
		}
		dir = path.Clean(dir)
		name, kept := serviceName(path.Base(dir)), false
		for _, v := range web.Volumes {
			other, at, named := strings.Cut(v, ":")
			if !named {
				at = other
			}
			if kept = kept || dir == at || strings.HasPrefix(dir, at+"/"); other == name {
				name = ""
			}
		}
		if kept {
			continue
		}
		v := dir // the rack makes a name of it
		taken := slices.ContainsFunc(l.Resources, func(r Resource) bool { return r.Name == name })
		if name != "" && len(name) <= 63 && !taken {
			v = name + ":" + dir
		}
		web.Volumes = append(web.Volumes, v)
		l.decide("volume "+v, "VOLUME in "+l.dockerfile)
	}
}
