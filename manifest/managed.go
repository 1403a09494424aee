package manifest

import (
	"maps"
	"slices"
	"strings"

	"slipway/api"
	"slipway/api/managed"
	"slipway/internal/engines"
	"slipway/manifest/internal/tree"
	"slipway/manifest/values"
)

// needsAccount is the platform of resources that AWS could hold, if the rack had an account there.
const needsAccount = "an account at AWS"

// manage decides whether AWS holds a resource.
func (l *loader) manage(r *Resource) {
	provider := r.node.Get("provider")
	k, known := managed.KindOf(r.Type, provider.String(""))
	if !known && l.options.AWS && l.options.Places[r.Name] == api.PlaceAWS {
		k, known = managed.KindOf(r.Type, "aws")
	}
	switch {
	case r.Given:
	case known && l.staysInRack(r, k):
		l.standIn(r, k)
	case known && !l.options.AWS:
		l.OnlyFor(needsAccount, r.node.Path)
	case known:
		l.atAWS(r, k)
	case provider.String("") != "":
		l.NotActing(provider.Path)
	}
}

// atAWS reads the options of a resource that AWS holds.
func (l *loader) atAWS(r *Resource, k managed.Kind) {
	r.Managed = k.Type
	options, others, wrong := k.Read(r.Options, values.ParseFlag)
	for _, name := range others {
		if options[managed.Import] == "" || !strings.EqualFold(name, importPassword) {
			l.NotActing(r.node.Get("options", name).Path)
		}
	}
	if name := options[managed.Import]; name != "" {
		options[managed.Import] = strings.ToLower(name) // as RDS lists it
	}
	for _, name := range slices.Sorted(maps.Keys(wrong)) {
		l.Problem(r.node.Get("options", name), "resource %s: %s must be %s", tree.Short(string(r.Name)), name, wrong[name])
	}
	r.notes = notesAtAWS(r, k, options)
	if version := options["version"]; version != "" {
		options["version"] = k.Offered(version)
	}
	options["type"] = k.Type
	r.managed = options
}

// notesAtAWS says what may surprise the user of a resource at AWS. options are those of the manifest.
func notesAtAWS(r *Resource, k managed.Kind, options map[string]string) (notes []string) {
	if k.Service == managed.Cache && r.Type == k.Plain && r.node.Get("provider") == nil {
		notes = append(notes, "it runs at ElastiCache, which keeps data only in memory, and the rack does not back it up; "+
			"see: slipway rack risks")
	}
	return append(notes, k.VersionNotes(options)...)
}

// checkQueues reports topics that send to a queue that AWS does not hold for the app.
func (l *loader) checkQueues(m *Manifest) {
	for i := range m.Resources {
		r := &m.Resources[i]
		if name := r.managed["queue"]; name != "" && !slices.ContainsFunc(m.Resources, func(q Resource) bool {
			return string(q.Name) == name && q.Managed == "sqs"
		}) {
			l.Problem(r.node, "resource %s: its queue %s is not a resource of the type sqs", tree.Short(string(r.Name)),
				tree.Short(name))
		}
	}
}

// Managed returns the resources that AWS holds, in the form of api.Release.
func (m *Manifest) Managed() (all map[api.ResourceName]map[string]string) {
	for _, r := range m.Resources {
		if r.Managed != "" {
			all = values.With(all, r.Name, r.managed)
		}
	}
	return all
}

// Retype returns the text of a manifest in which a resource has another type, with which it is at AWS or in the rack.
func Retype(text string, name api.ResourceName, now, becomes string) (string, error) {
	key, value := "type", becomes
	if now == becomes { // only its provider says that it is at AWS
		key, value = "provider", `""`
	}
	out, ok := tree.Replace(text, value, "resources", string(name), key)
	if !ok {
		return "", api.Errorf(api.CodeInvalid,
			"the manifest does not say %s: %s at the resource %s itself, but takes it from an anchor or a variable; write it there, and deploy",
			key, now, name)
	}
	return out, nil
}

// clientImage returns the image with the client programs of a resource that AWS holds, "" for none. Its version is that
// of the resource, because dumps of a newer one cannot be loaded everywhere.
func (r *Resource) clientImage() string {
	kind, _ := managed.KindOf(r.Managed, "")
	b := engines.Of(kind.Plain)
	switch {
	case r.Managed == "" || b.Elsewhere == nil:
		return ""
	case r.Image != "":
		return r.Image
	}
	version := b.Version
	if kind.Service == managed.RDS && r.managed["version"] != "" {
		parts := strings.Split(r.managed["version"], ".")
		version = strings.Join(parts[:min(len(parts), strings.Count(b.Version, ".")+1)], ".")
	}
	return b.Image + ":" + version
}
