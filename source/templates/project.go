package templates

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"slipway/api"
	"slipway/api/managed"
	"slipway/api/pattern"
	"slipway/source/internal/yamlsize"
)

// Options are what a user chooses.
type Options struct {
	// Set has variables, which win over those of the template.
	Set map[string]string
	// Updates lets the rack try new images.
	Updates bool
	// ForEditing means that the user will edit the file before deploying it. What a service wants from its host, and
	// missing variables, are then warnings.
	ForEditing bool
}

// Project is a template as a Compose file for one new app.
type Project struct {
	Compose string
	// Env has the variables that the file refers to, with the secrets.
	Env map[string]string
	// Warnings say what a user should know before.
	Warnings []string
	// Replaced names the variables that were generated in place of the template's published passwords.
	Replaced []string
}

// project holds the state of one call of Convert.
type project struct {
	Project
	root *node
	now  time.Time
	// ports has the port with the address of each service that has one, and first is the first of these.
	ports map[string]string
	first string
	// inline has the variables whose values have the address, which only the rack knows, as texts of the file.
	inline map[string]string
	// files are those that the template brings, by their paths, as texts of the file.
	files map[string]string
	// secrets are the generated values.
	secrets map[string]bool
	// editable means that the template was refused for something that a user can remove from its Compose file.
	editable bool
}

// Convert returns a template as a Compose file, with new secrets each time.
func Convert(t api.Template, o Options) (*Project, error) {
	p, err := convert(t, o)
	advice := ""
	if p != nil && p.editable {
		advice = "; " + EditAdvice(t.Name)
	}
	if t.Refusal != "" && (err != nil || !o.ForEditing) {
		err = errors.New(t.Refusal)
	}
	if err != nil {
		return nil, api.Errorf(api.CodeInvalid, "template %s cannot be installed: %s%s", t.Name,
			line(err.Error(), 1000), advice)
	}
	if missing := p.missing(); len(missing) > 0 && o.ForEditing {
		p.warn("set these variables in .env: %s", strings.Join(missing, ", "))
	} else if len(missing) > 0 {
		return nil, api.Errorf(api.CodeInvalid, "template %s needs variables from you: %s=VALUE", t.Name,
			strings.Join(missing, "=VALUE "))
	}
	return &p.Project, nil
}

func convert(t api.Template, o Options) (p *project, err error) {
	if len(t.Files) == 0 || t.Format == api.Dokploy && len(t.Files) < 2 {
		return nil, errors.New("it has no files")
	}
	p = &project{Project: Project{Env: map[string]string{}}, now: time.Now(), ports: map[string]string{},
		inline: map[string]string{}, files: map[string]string{}, secrets: map[string]bool{}}
	if p.root, err = parse(t.Files[0].Text); err != nil {
		return nil, err
	}
	if err := p.tidy(); err != nil {
		return nil, err
	}
	switch t.Format {
	case api.Dokploy:
		err = p.dokploy(t.Files[1].Text, o.Set)
	case api.Coolify:
		p.coolify(header(t.Files[0].Text, "port"), o.Set)
	default:
		err = fmt.Errorf("its format %.40q is not known; upgrade slipway", t.Format)
	}
	if err != nil {
		return nil, err
	}
	return p, p.finish(o)
}

// CheckVariables refuses the variables that were made from the Compose file, if one asks for a secret that the user has
// not named. A template can put such a value together from harmless parts.
func (p *Project) CheckVariables(made map[string]string) error {
	for name, value := range made {
		if isReference(value) && p.Env[name] != value {
			return api.Errorf(api.CodeInvalid, "its variable %.60s asks for a secret of the rack", name)
		}
	}
	return nil
}

func isReference(value string) bool { return api.IsShared(value) || managed.IsReference(value) }

// services iterates over the services, each of which is a mapping.
func (p *project) services() iter.Seq2[string, *node] { return p.root.get("services").entries() }

// tidy removes what is only for the other product, or would be ours, and gives each environment the form of a mapping.
func (p *project) tidy() error {
	for key := range p.root.entries() {
		if !slices.Contains([]string{"services", "volumes", "configs", "secrets", "include"}, key) {
			p.root.remove(key)
		}
	}
	if !p.root.get("services").is(yaml.MappingNode) {
		return errors.New("its Compose file has no services")
	}
	for name, s := range p.services() {
		if !s.is(yaml.MappingNode) {
			return fmt.Errorf("service %.60s has no keys", name)
		}
		for _, network := range s.get("networks").entries() {
			for _, alias := range network.get("aliases").items() {
				s.need("x-networks", yaml.MappingNode).need("default", yaml.MappingNode).add("aliases", alias)
			}
		}
		aliases := s.get("x-networks")
		s.remove("networks", "x-networks", "labels", "x-slipway", "exclude_from_hc")
		if aliases != nil {
			s.set("networks", aliases)
		}
		env := &node{Kind: yaml.MappingNode}
		for key, value := range s.get("environment").entries() {
			env.set(key, value)
		}
		for _, item := range s.get("environment").items() {
			key, value, has := strings.Cut(item.String(), "=")
			entry := &node{Kind: yaml.ScalarNode, Tag: "!!null"}
			if has {
				entry = text(value)
			}
			env.set(strings.TrimSpace(key), entry)
		}
		s.set("environment", env)
	}
	return nil
}

var notInName = pattern.New(`[^A-Z0-9]+`)

func variableName(text string) string {
	return strings.Trim(notInName.ReplaceAllString(strings.ToUpper(text), "_"), "_")
}

// addressOf returns the variable of the rack with the URL or the HOST of a service.
func addressOf(part, service string) string {
	return "${SERVICE_" + part + "_" + variableName(service) + "}"
}

// route gives a service an address. It has only one.
func (p *project) route(service, port string) {
	switch known, has := p.ports[service]; {
	case p.root.get("services").get(service) == nil:
		p.warn("it gives an address to the service %.60s, which it does not have", service)
	case !has:
		p.ports[service], p.first = port, cmp.Or(p.first, service)
	case known != port:
		p.warn("port %.10s of %s gets no address, because port %.10s has that of the service; to publish it, "+
			"save the template with --save and add it under ports", port, service, known)
	}
}

func (p *project) warn(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(p.Warnings, text) {
		p.Warnings = append(p.Warnings, text)
	}
}

// finish does what both formats need, and writes the file.
func (p *project) finish(o Options) error {
	for name, value := range p.Env {
		if _, own := o.Set[name]; !own && isReference(value) {
			return fmt.Errorf("its variable %.60s asks for a secret of the rack", name)
		}
	}
	template := maps.Clone(p.Env)
	maps.Copy(p.Env, o.Set)
	size := 0
	for name, s := range p.services() {
		if err := p.refuse(o.ForEditing, append(p.mounts(name, s), refusal(name, s))...); err != nil {
			return err
		}
		p.publish(name, s)
		for key, value := range s.get("environment").entries() {
			if _, inline := p.inline[key]; inline && value.Tag == "!!null" {
				s.get("environment").set(key, text("${"+key+"}"))
			}
		}
	}
	p.root.rewrite(func(text string) string {
		return replaceVariables(text, 0, func(v variable) string {
			value, inline := p.inline[v.name]
			if _, own := o.Set[v.name]; own || !inline || strings.HasSuffix(v.operator, "+") {
				return v.written
			}
			if size += len(value); size > composeMax {
				return ""
			}
			return value
		})
	})
	p.root.rewrite(withRackScheme)
	if p.root.get("include") != nil {
		return errors.New("it includes other files")
	}
	if o.Updates {
		p.root.need("x-slipway", yaml.MappingNode).set("updates", plain("true"))
	}
	if err := p.refuse(o.ForEditing, p.replacePasswords(template, o.Set)); err != nil {
		return err
	}
	return p.write(size, o.Set)
}

// refuse returns the first problem that a user can remove from the Compose file, or warns of all of them.
func (p *project) refuse(onlyWarn bool, problems ...error) error {
	for _, err := range problems {
		switch {
		case err == nil:
		case onlyWarn:
			p.warn("%v; remove that before you deploy", err)
		default:
			p.editable = true
			return err
		}
	}
	return nil
}

// plainAddress matches a value that is a URL of the app without TLS and without a port. A URL inside a script or a
// configuration does not match, because there its scheme may also decide how the program listens.
var plainAddress = pattern.New(`^(\$\{\w+:?-)?(http|ws)://\$\{SERVICE_HOST_(\w+)\}([/?,}]|$)`)

// withRackScheme gives such a URL the scheme that the router serves, which redirects plain HTTP.
func withRackScheme(value string) string {
	m := plainAddress.FindStringSubmatch(value)
	if m == nil {
		return value
	}
	address := addressOf("URL", m[3])
	if m[2] == "ws" {
		address = "wss://" + addressOf("HOST", m[3])
	}
	return m[1] + address + m[4] + value[len(m[0]):]
}

// composeMax is the size of the largest Compose file that is read.
const composeMax = 1 << 20

// write writes the file, and keeps the variables that it names or that the user has set.
func (p *project) write(added int, set map[string]string) error {
	if large := yamlsize.Check((*yaml.Node)(p.root)); large != nil || added > composeMax {
		return errTooLarge
	}
	var b strings.Builder
	out := yaml.NewEncoder(&b)
	out.SetIndent(2)
	if err := errors.Join(out.Encode((*yaml.Node)(p.root)), out.Close()); err != nil {
		return err
	}
	if p.Compose = b.String(); len(p.Compose) > composeMax {
		return errTooLarge
	}
	named := map[string]bool{}
	for _, name := range word.FindAllString(p.Compose, -1) {
		named[name] = true
	}
	maps.DeleteFunc(p.Env, func(name, _ string) bool {
		_, own := set[name]
		return !own && !named[name] && word.FindString(name) == name
	})
	return nil
}

var (
	errTooLarge = fmt.Errorf("with its variables and files, it is larger than %s", api.Bytes(composeMax))
	word        = pattern.New(`\w+`)
)

// publish writes the ports of a service. A port without one of the host is there for the proxy of the other product.
func (p *project) publish(name string, s *node) {
	listed := s.get("ports").items()
	s.remove("ports")
	port, routed := p.ports[name]
	if routed {
		own := table("app_protocol", "http")
		own.set("target", plain(port))
		if port == "443" {
			own.set("app_protocol", text("https"))
		}
		s.add("ports", own)
	}
	for _, item := range listed {
		short := item.String()
		switch {
		case item.is(yaml.ScalarNode) && !strings.Contains(short, ":"):
		case routed && strings.HasSuffix(strings.TrimSuffix(short, "/tcp"), ":"+port):
		case routed && item.get("target").String() == port:
		default:
			s.add("ports", item)
		}
	}
}

// missing returns the variables that the file requires and lacks.
func (p *project) missing() (names []string) {
	p.root.rewrite(func(text string) string {
		return replaceVariables(text, 0, func(v variable) string {
			value, has := p.Env[v.name]
			if (v.operator == "?" && !has || v.operator == ":?" && value == "") && !slices.Contains(names, v.name) {
				names = append(names, v.name)
			}
			return v.written
		})
	})
	return names
}

var (
	placeInFile = pattern.New(`compose\.yaml(:\d+)?: `)
	fileAdvice  = pattern.New(`(?m)\. (If the service works without it|Mount a named volume).*$`)
)

// Explain returns why the Compose file of a template was refused, without the lines and the advice for a file that the
// user does not have.
func Explain(err error) string {
	return line(fileAdvice.ReplaceAllString(placeInFile.ReplaceAllString(err.Error(), ""), ""), 1000)
}
