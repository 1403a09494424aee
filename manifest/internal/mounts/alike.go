package mounts

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"slipway/api"
	"slipway/internal/engines"
	"slipway/manifest/internal/tree"
)

// Services that list the same path under volumes share its files, as in Convox v2. There are three exceptions:
//
//   - A database, a stateful service and an agent have their own, because nothing else may write there.
//   - Services that were deployed with separate volumes keep them, because both have files.
//   - A published image may be other software, whose /data has nothing to do with the app's. Unless the manifest is
//     known to be for Convox v2, a new build must then say what it means.

// listing is an entry under the volumes of a service whose source is a path.
type listing struct {
	User
	item   *tree.Node
	before deployed
}

// shareAlike shares the volumes that several services list alike.
func (l *Loader) shareAlike(users []User) {
	byName := l.listings(users)
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		all := byName[name]
		separate := slices.DeleteFunc(slices.Clone(all), func(e listing) bool { return !e.before.hasVolume(name, false) })
		why := l.whyApart(name, all, separate)
		for i, e := range all {
			switch {
			case e.sharedBefore(name), len(all) > 1 && why == "":
				e.share(name)
			case len(all) > 1 && !e.before.hasVolume(name, false) && (i > 0 || len(separate) > 0):
				l.refuseAlike(e, all[(i+len(all)-1)%len(all)].Spec.Name, why)
			}
		}
	}
}

// listings returns, by the name of a volume, one entry for each service that may share it.
func (l *Loader) listings(users []User) map[string][]listing {
	byName := map[string][]listing{}
	for _, u := range users {
		if _, database := engines.ByImage(u.Node.Get("image").String("")); database || u.Spec.Agent || u.Spec.Stateful() {
			continue
		}
		for _, item := range u.Node.Get("volumes").Elements() {
			source, _, _ := strings.Cut(item.String(""), ":")
			name := nameOrPath(source)
			own := slices.ContainsFunc(u.Spec.Volumes, func(v api.Volume) bool { return v.Name == name && !v.Shared })
			listed := slices.ContainsFunc(byName[name], func(e listing) bool { return e.Spec == u.Spec })
			if own && name != source && !listed && !renames(u.Node, name) {
				byName[name] = append(byName[name], listing{u, item, l.deployedAs(u.Spec.Name, u.Node)})
			}
		}
	}
	return byName
}

// renames reports whether a service says that a volume is one of its own with a new name.
func renames(service *tree.Node, name string) bool {
	return slices.ContainsFunc(service.Get("volumesRenamedFrom").Entries(),
		func(f tree.Field) bool { return nameOrPath(f.Name) == name })
}

// whyApart says why the services that list a volume cannot simply share it; "" if they can. separate are those that
// were deployed with their own.
func (l *Loader) whyApart(name string, all, separate []listing) string {
	published := func(e listing) bool { return e.Node.Get("image") != nil }
	shared := func(e listing) bool { return e.sharedBefore(name) }
	switch {
	case len(separate) > 1, len(separate) == 1 && slices.ContainsFunc(all, shared):
		return "the app already has several volumes of that name"
	case l.declared[name] != nil:
		return "the top of the manifest declares a volume with the same name, " + name
	case !l.ConvoxV2 && slices.ContainsFunc(all, published):
		return "a published image may keep other files there"
	}
	return ""
}

// sharedBefore reports whether the service was deployed with the volume shared and not declared. It then stays shared,
// even if no other service lists it any more, because a volume of the service's own could be another directory.
func (e listing) sharedBefore(name string) bool {
	return e.before.hasVolume(name, true) && e.before.root.Get("volumes").Child(name) == nil
}

func (e listing) share(name string) {
	for i := range e.Spec.Volumes {
		if v := &e.Spec.Volumes[i]; v.Name == name {
			v.Shared = true
		}
	}
}

// refuseAlike refuses a new build in which a service lists a volume like another one, and may not mean its files.
func (l *Loader) refuseAlike(e listing, other api.ServiceName, why string) {
	source, _, _ := strings.Cut(e.item.Source, ":")
	l.report(e.item, obstacle{
		why: fmt.Sprintf("services %s and %s both list the volume %s, and it is unclear whether they share its files, "+
			"because %s", other, e.Spec.Name, tree.Short(source), why),
		fix: fmt.Sprintf("to share them, declare %s under volumes at the top of the manifest, and list it as "+
			"%[1]s:PATH in both; for a separate volume, list %s-%[1]s:PATH in service %[2]s",
			tree.Short(nameOrPath(source)), e.Spec.Name),
	}, false)
}
