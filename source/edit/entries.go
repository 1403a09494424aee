package edit

import (
	"cmp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"

	"slipway/api"
	"slipway/api/pattern"
)

// Entry is a Worker, a Timer or a Migration. The console writes it into the text of a manifest, and the rack records
// the new text like any other edit.
type Entry interface {
	// keys returns the path of the entry in a manifest.
	keys() []string
	// value returns the entry as YAML for a manifest whose aliases are expanded, or why it does not fit there.
	value(in *document) (*yaml.Node, error)
}

// Worker is a service without a port that runs its own command with the image, variables and resources of Service.
type Worker struct {
	Name, Service api.ServiceName
	Command       string
}

// Timer runs a command in the image of Service. Zone is "" for UTC.
type Timer struct {
	Name                    api.TimerName
	Service                 api.ServiceName
	Schedule, Zone, Command string
}

// Migration is the before-promote hook of a service.
type Migration struct {
	Service api.ServiceName
	Command string
}

// workerKeys are the keys of a service that a worker needs to run the same code with the same settings.
var workerKeys = []string{
	"build", "image", "imagePullSecrets", "entrypoint", "environment", "variables", "resources", "links", "dependsOn",
	"secrets", "configMounts", "user", "workdir", "init", "docker", "securityContext", "disableHostUsers", "hosts",
	"dnsConfig", "pool",
}

// ownAddress matches the start of ${SERVICE_URL} and ${SERVICE_HOST}, and the escaped forms that are only text.
var ownAddress = pattern.New(`\$?\$\{SERVICE_(URL|HOST)\b`)

func (w Worker) keys() []string { return []string{"services", string(w.Name)} }

func (w Worker) value(in *document) (*yaml.Node, error) {
	err := cmp.Or(in.checkFree("service", string(w.Name)), in.checkService(w.Service), checkCommand(w.Command))
	if err != nil {
		return nil, err
	}
	worker := &yaml.Node{Kind: yaml.MappingNode}
	for _, key := range workerKeys {
		if n := in.at("services", string(w.Service), key); n != nil {
			set(worker, key, n)
		}
	}
	replaceAll(worker, ownAddress.ReplaceAllStringFunc, func(start string) string { // a worker has no address
		if strings.HasPrefix(start, "$$") {
			return start
		}
		return start + "_" + strings.ToUpper(strings.ReplaceAll(string(w.Service), "-", "_"))
	})
	set(worker, "command", text(w.Command))
	return worker, nil
}

func (t Timer) keys() []string { return []string{"timers", string(t.Name)} }

func (t Timer) value(in *document) (*yaml.Node, error) {
	err := cmp.Or(in.checkFree("timer", string(t.Name)), in.checkService(t.Service), checkCommand(t.Command))
	if err != nil {
		return nil, err
	}
	timer, schedule := &yaml.Node{Kind: yaml.MappingNode}, text(t.Schedule)
	schedule.Style = yaml.DoubleQuotedStyle
	set(timer, "schedule", schedule)
	if t.Zone != "" {
		set(timer, "timezone", text(t.Zone))
	}
	set(timer, "service", text(string(t.Service)))
	set(timer, "command", text(t.Command))
	return timer, nil
}

func (m Migration) keys() []string {
	return []string{"services", string(m.Service), "hooks", string(api.HookBefore)}
}

func (m Migration) value(in *document) (*yaml.Node, error) {
	return text(m.Command), cmp.Or(in.checkService(m.Service), checkCommand(m.Command))
}

// checkFree refuses the name of a new service or timer if it is invalid or taken.
func (d *document) checkFree(kind, name string) error {
	if d.at(kind+"s", name) != nil {
		return api.Errorf(api.CodeConflict, "the app already has a %s named %s; choose another name", kind, name)
	}
	return api.CheckName(kind, name)
}

func (d *document) checkService(name api.ServiceName) error {
	if d.at("services", string(name)) == nil {
		return api.NotFound("service", string(name), names(d.at("services")))
	}
	return nil
}

func checkCommand(command string) error {
	invisible := func(r rune) bool { return !unicode.IsGraphic(r) && r != '\n' && r != '\t' }
	switch {
	case strings.TrimSpace(command) == "":
		return api.Errorf(api.CodeInvalid, "the command is empty; enter the command to run")
	case !utf8.ValidString(command) || strings.ContainsFunc(command, invisible):
		return api.Errorf(api.CodeInvalid, "the command contains an invisible character; type it instead of pasting it")
	}
	return nil
}

// replaceAll replaces the matches of a pattern in every text below a node.
func replaceAll(n *yaml.Node, matches func(string, func(string) string) string, with func(string) string) {
	n.Value = matches(n.Value, with)
	for _, child := range n.Content {
		replaceAll(child, matches, with)
	}
}

// Put returns a manifest with an entry. A migration replaces the one that its service has.
func Put(manifest string, e Entry) (string, error) {
	value, err := valueIn(manifest, e)
	if err != nil {
		return "", err
	}
	d, _ := parse(manifest) // valueIn has parsed it
	if w, ok := e.(Worker); ok {
		d.shareImage(w.Service, value)
	}
	return d.put(e.keys(), value)
}

func valueIn(manifest string, e Entry) (*yaml.Node, error) {
	in, err := parseExpanded(manifest)
	if err != nil {
		return nil, err
	}
	return e.value(in)
}

// put sets the value at a path, and returns the text.
func (d *document) put(keys []string, value *yaml.Node) (string, error) {
	set(d.tableAt(keys[:len(keys)-1]), keys[len(keys)-1], value)
	if d.err != nil {
		return "", d.err
	}
	return d.write()
}

// tableAt returns the map at a path. It adds the maps that are missing.
func (d *document) tableAt(keys []string) *yaml.Node {
	n := d.root
	for _, key := range keys {
		n = d.table(n, key)
	}
	return n
}

// shareImage makes a worker's image an alias of the image of a service, so that `slipway deploy --image` updates both.
func (d *document) shareImage(service api.ServiceName, worker *yaml.Node) {
	image := d.at("services", string(service), "image")
	if image == nil {
		return
	}
	image = cmp.Or(image.Alias, image)
	image.Anchor = cmp.Or(image.Anchor, string(service)+"-image")
	set(worker, "image", &yaml.Node{Kind: yaml.AliasNode, Value: image.Anchor, Alias: image})
}

// Remove returns a manifest without an entry, of which only the name counts.
func Remove(manifest string, e Entry) (string, error) {
	d, err := parse(manifest)
	if err != nil {
		return "", err
	}
	keys := e.keys()
	if lookUp(d.root, keys...) == nil {
		return "", api.Errorf(api.CodeNotFound, "the manifest has no %.200q; someone may have removed it",
			strings.Join(keys, "."))
	}
	above := slices.Clip(keys[:len(keys)-1])
	parent := d.tableAt(above)
	remove(parent, keys[len(keys)-1])
	if _, ok := e.(Migration); ok {
		remove(parent, "rehearse") // it is invalid without the hook
	}
	if len(parent.Content) == 0 {
		remove(d.tableAt(above[:len(above)-1]), above[len(above)-1])
	}
	if d.err != nil {
		return "", d.err
	}
	return d.write()
}

// dollar matches a dollar sign, or the start of a variable, which is the same in a manifest and in a Compose file.
var dollar = pattern.New(`\$\$\{|\$\{|\$`)

// EntryLines returns what somebody must add to file for an entry. manifest is the file's text, or what it was converted
// to. In a Compose file, the lines go under x-slipway.
func EntryLines(file, manifest string, e Entry) (string, error) {
	value, err := valueIn(manifest, e)
	if err != nil {
		return "", err
	}
	keys := e.keys()
	if FromCompose(file, manifest) {
		keys = slices.Insert(keys, 0, composeExtension)
		replaceAll(value, dollar.ReplaceAllStringFunc, func(match string) string {
			if match == "$" {
				return "$$"
			}
			return match
		})
	}
	d, _ := parse("") // it is valid
	return d.put(keys, value)
}
