package compose

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
	"go.yaml.in/yaml/v3"

	"slipway/api"
	"slipway/api/pattern"
	"slipway/internal/engines"
	"slipway/internal/engines/engine"
	"slipway/manifest"
	"slipway/source/draft"
)

// otherDatabase matches the images of databases that the rack does not run as resources.
var otherDatabase = pattern.New(`(^|/)(postgres(ql)?|pgautoupgrade|timescaledb(-ha)?|mysql(-server)?|mariadb|` +
	`percona-server.*|redis(-stack.*)?|valkey|keydb|dragonfly|mongo(db.*)?|clickhouse(-server)?|elasticsearch|opensearch|` +
	`meilisearch|typesense|solr|qdrant|influxdb|couchdb|neo4j|cassandra|rabbitmq|(cp-)?kafka|etcd|zulip-postgresql)$`)

func storesData(image string) bool {
	if e, ok := engines.ByImage(image); ok {
		return e.Stores()
	}
	return otherDatabase.MatchString(engine.Repository(image))
}

// staysService is what the memory has for a database that is no resource.
const staysService = "service"

// database is a service that becomes a resource.
type database struct {
	engine *engines.Engine
	env    map[string]string // marked texts
	data   string            // the directory in which its image has the data
	table  *draft.Table      // all but its files
}

// holdsData reports whether a mount has the data of the database.
func (d *database) holdsData(v types.ServiceVolumeConfig) bool {
	return strings.HasPrefix(d.data+"/", v.Target+"/") || matches(d.engine.Compose.DataPaths, v.Target)
}

// matches is false for a pattern that an engine has left out.
func matches(p *pattern.Pattern, text string) bool { return p != nil && p.MatchString(text) }

// findDatabases decides which services become resources. That never changes, because the data would be left behind.
func (c *converter) findDatabases() {
	c.renameServices()
	for _, s := range c.services {
		image, before, at := c.vars.value(s.Image), c.memory.Databases[s.Name], c.in(s.Name, "image")
		switch d, why := c.asResource(s, image); {
		case why == nil:
			c.databases[s.Name] = d
			c.memory.Databases[s.Name] = d.engine.Type
		case errors.Is(why, engine.ErrNoPassword):
			c.problem(c.in(s.Name, "environment"), "service %s: %v; %s", s.Name, why, c.passwordAdvice(s))
		case before != "" && before != staysService:
			c.problem(at, "service %s was deployed as a resource, and can no longer be one: %v. Take that back, or give the "+
				"service another name and import an export of the data", s.Name, why)
		case storesData(image) && !c.runsOnce(s):
			c.memory.Databases[s.Name] = staysService
			c.noteService(at, s, why)
		}
	}
}

// asResource returns the resource that a service becomes, or why it stays a service. A service that has run with a
// volume stays one even if it was not known as a database then: its image or the list of types may have changed since.
func (c *converter) asResource(s types.ServiceConfig, image string) (*database, error) {
	before := c.memory.Databases[s.Name]
	e, known := engines.ByImage(image)
	if !known {
		e, known = engines.ByType(before)
	}
	switch {
	case before == staysService, before == "" && c.memory.hasVolumes[c.names[s.Name]]:
		return nil, errWasService
	case !known:
		return nil, errors.New("the rack does not know its image")
	case !e.Compose.Can():
		return nil, fmt.Errorf("%s (to get a resource instead, run: slipway resources add %s)", e.Compose.Why(), e.Type)
	}
	return c.database(s, e)
}

var errWasService = errors.New("it was deployed as one")

// couldBeResource reports whether a service would become a resource in a new app.
func (c *converter) couldBeResource(s types.ServiceConfig) bool {
	e, known := engines.ByImage(c.vars.value(s.Image))
	if !known || !e.Compose.Can() {
		return false
	}
	_, err := c.database(s, e)
	return err == nil
}

// noteService says why a database is no resource.
func (c *converter) noteService(at place, s types.ServiceConfig, why error) {
	const text = "the database %s stays a service, because %v; "
	if errors.Is(why, errWasService) && c.couldBeResource(s) {
		c.warn(at, text+"it gets no dumps. To make it a resource, give the service another name, and import its data "+
			"if it has any", s.Name, why)
	} else if slices.ContainsFunc(s.Volumes, func(v types.ServiceVolumeConfig) bool { return !v.ReadOnly }) {
		c.warn(at, text+"its volumes are backed up as files, not as dumps", s.Name, why)
	} else {
		c.warn(at, text+"the file gives it no volume, so its data are kept only if its image has a VOLUME for them",
			s.Name, why)
	}
}

// database describes a service as a resource, or says why it cannot be one.
func (c *converter) database(s types.ServiceConfig, e *engines.Engine) (*database, error) {
	d := &database{engine: e, table: draft.New()}
	d.env = c.databaseEnvironment(s, d)
	d.data = cmp.Or(c.vars.value(d.env[e.Compose.DataVariable]), e.Data)
	delete(d.env, e.Compose.DataVariable)
	c.dropOwnAddress(s, d)
	switch {
	case s.Build != nil:
		return nil, errors.New("its image is built")
	case s.Entrypoint != nil || len(s.PostStart)+len(s.PreStop) > 0:
		return nil, errors.New("it has an entrypoint or hooks of its own")
	case s.GetScale() != 1 || c.awaited(s, types.ServiceConditionCompletedSuccessfully):
		return nil, errors.New("it is not one copy that keeps running")
	case s.Privileged:
		return nil, errors.New("it is privileged")
	}
	if err := c.checkDatabaseMounts(s, d); err != nil {
		return nil, err
	}
	arguments, err := c.arguments(s, d)
	if err != nil {
		return nil, err
	}
	t := d.table
	t.Text("type", e.Type)
	t.Text("image", c.vars.text(s.Image, s.Name, "image"))
	t.Texts("aliases", c.vars.texts(c.aliases(s), s.Name, "alias"))
	if arguments, err = c.writeLogin(s, d, arguments); err != nil {
		return nil, err
	}
	t.Some("arguments", c.vars.texts(arguments, s.Name, "command"))
	for _, name := range sortedKeys(d.env) {
		t.Add("environment", draft.Scalar(name+"="+c.vars.text(d.env[name], s.Name, name)))
	}
	writeOptions(t.Table("options"), d, amountsOf(s))
	return d, c.try(s, d)
}

// dropOwnAddress removes variables such as PGHOST and PGPORT if they only say where the server is anyway. A server has
// them when it shares its variables with its clients.
func (c *converter) dropOwnAddress(s types.ServiceConfig, d *database) {
	own := []string{s.Name, c.vars.value(s.ContainerName), "localhost", "127.0.0.1"}
	if host := d.engine.Compose.HostVariable; slices.Contains(own, c.vars.value(d.env[host])) {
		delete(d.env, host)
	}
	if port := d.engine.Compose.PortVariable; c.vars.value(d.env[port]) == strconv.Itoa(d.engine.Port) {
		delete(d.env, port)
	}
}

// ofAll matches the variables that all images of databases read.
var ofAll = pattern.New(`^(TZ$|LANG$|LC_)`)

// reads reports whether the image of a database reads a variable.
func (d *database) reads(name string) bool {
	return ofAll.MatchString(name) || matches(d.engine.Compose.Reads, name)
}

// databaseEnvironment returns the variables of a database. Of an env file, which is often that of the whole app, it
// takes only those that the image reads, unless there are scripts that could read others.
func (c *converter) databaseEnvironment(s types.ServiceConfig, d *database) map[string]string {
	scripts := slices.ContainsFunc(s.Volumes, func(v types.ServiceVolumeConfig) bool {
		return strings.Contains(v.Target, "initdb")
	})
	env, all := map[string]string{}, c.environment(s)
	app := c.vars.environment()
	for _, name := range sortedKeys(all) {
		switch {
		case !scripts && !hasKey(s.Environment, name) && !d.reads(name):
		case all[name] != nil:
			env[name] = *all[name]
		case hasKey(app, name):
			env[name] = c.vars.refer(name)
		}
	}
	return env
}

// checkDatabaseMounts returns an error unless a database mounts only its own data and files of the source.
func (c *converter) checkDatabaseMounts(s types.ServiceConfig, d *database) error {
	for _, v := range s.Volumes {
		shared := slices.ContainsFunc(c.services, func(o types.ServiceConfig) bool {
			return o.Name != s.Name && slices.ContainsFunc(o.Volumes, func(w types.ServiceVolumeConfig) bool {
				return w.Source == v.Source && v.Source != "" || c.memory.Databases[s.Name] == "" && c.readsAbove(w, v)
			})
		})
		isFiles := v.Type == types.VolumeTypeBind && (v.ReadOnly || isNull(v.Source) || settingsPath.MatchString(v.Target) ||
			fileName.MatchString(path.Base(v.Target)))
		switch {
		case d.holdsData(v) && shared:
			return errors.New("another service mounts its data")
		case !d.holdsData(v) && !isFiles && v.Type != types.VolumeTypeTmpfs:
			return fmt.Errorf("it has a volume at %s", v.Target)
		}
	}
	return nil
}

// readsAbove reports whether a mount only reads a directory that contains another mount, as a backup service does. The
// source itself does not count, because a service mounts that for its code.
func (c *converter) readsAbove(outer, inner types.ServiceVolumeConfig) bool {
	dir := filepath.ToSlash(outer.Source)
	return outer.ReadOnly && outer.Type == types.VolumeTypeBind && inner.Type == types.VolumeTypeBind &&
		below(filepath.ToSlash(inner.Source), dir) && !below(filepath.ToSlash(c.dir), dir)
}

// arguments returns the command of a database without the name of its program.
func (c *converter) arguments(s types.ServiceConfig, d *database) ([]string, error) {
	if len(s.Command) == 0 {
		return nil, nil
	}
	switch first := c.vars.value(s.Command[0]); {
	case slices.Contains(d.engine.Compose.Programs, path.Base(first)):
		return slices.Clone(s.Command[1:]), nil
	case strings.HasPrefix(first, "-"), d.engine.Flags.FileFirst && strings.HasSuffix(first, ".conf"):
		return slices.Clone(s.Command), nil
	}
	return nil, errors.New("its command is not that of the server")
}

// writeOptions writes the memory and the CPU of a resource.
func writeOptions(t *draft.Table, d *database, a amounts) {
	t.Number("cpu", cmp.Or(a.cpu, cpuReserved))
	reserved := int64(manifest.ComposeDatabaseMemory)
	if d.engine.Cache {
		reserved = memoryReserved
	}
	limit := a.limit(reserved)
	t.Number("mem", min(cmp.Or(a.memory, reserved), limit))
	t.Number("limit", limit)
}

// try returns why the rack would not run a resource.
func (c *converter) try(s types.ServiceConfig, d *database) error {
	name, env := c.names[s.Name], c.vars.environment()
	alone := draft.New()
	alone.Table("resources").Set(name, d.table.Node)
	text, err := yaml.Marshal(alone.Node)
	if err != nil {
		return err
	}
	_, err = manifest.Load(string(text), manifest.Options{Env: env, SkipRequired: true})
	if problems, ok := errors.AsType[*manifest.Problems](err); ok {
		return errors.New(problems.List[0].Message)
	}
	return err
}

// isElsewhere reports whether a named volume exists without the project, and so may have data already.
func isElsewhere(v types.VolumeConfig) bool {
	hasDriver := len(v.DriverOpts) > 0 || v.Driver != "" && v.Driver != "local"
	return bool(v.External) || hasDriver && v.DriverOpts["type"] != "tmpfs"
}

// resource writes a database.
func (c *converter) resource(s types.ServiceConfig, d *database) {
	name := api.ResourceName(c.names[s.Name])
	c.top.Table("resources").Set(string(name), d.table.Node)
	t := c.top.Table("resources").Table(string(name))
	c.checkNamespaces(s)
	bring := ""
	for _, v := range s.Volumes {
		p := c.paths[v.Source]
		switch rel, err := c.inside(v.Source); {
		case isNull(v.Source):
			c.mountEmpty(t, v)
		case !d.holdsData(v):
			if p != nil && p.rel != "" && (p.volume == "" || c.isSent(p)) { // else it is empty, or reported
				c.mountFiles(t, s, p.rel, v)
			}
		case v.Type == types.VolumeTypeBind && err == nil:
			c.data = appendNew(c.data, rel)
			if c.look(rel).files > 0 {
				bring = fmt.Sprintf(". The data in ./%s is NOT sent; to import it, make a dump and run: slipway resources "+
					"import %s -f DUMP", filepath.ToSlash(rel), name)
			}
		case v.Type == types.VolumeTypeBind:
			bring = fmt.Sprintf(". Its data is not in %s, but in a volume of the rack; to import the old data, make a dump and "+
				"run: slipway resources import %s -f DUMP", cmp.Or(c.rooted[v.Source], c.short(v.Source)), name)
		case isElsewhere(c.project.Volumes[v.Source]):
			bring = fmt.Sprintf(". Its data is not in the volume %s, but in a volume of the rack; to import the old data, make "+
				"a dump and run: slipway resources import %s -f DUMP", v.Source, name)
		}
	}
	c.mountConfigs(t, s)
	c.mountSecrets(t, s)
	say := c.note
	if bring != "" {
		say = c.warn
	}
	say(c.in(s.Name, "image"), "service %s becomes a resource of the type %s, with backups%s",
		s.Name, d.engine.Type, bring)
}
