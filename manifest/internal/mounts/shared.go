package mounts

import (
	"maps"
	"path"
	"slices"
	"strings"

	"slipway/api"
	"slipway/internal/volumename"
	"slipway/manifest/internal/tree"
	"slipway/manifest/values"
)

// declaredMax limits the volumes that a manifest declares.
const declaredMax = 1000

// Declare reads the volumes at the top of a manifest. Call it before Volumes.
func (l *Loader) Declare(n *tree.Node) {
	if len(n.Entries()) > declaredMax {
		l.Problem(n, "manifest declares %d volumes, the limit is %d", len(n.Entries()), declaredMax)
		return
	}
	l.declared = map[string]*tree.Node{}
	for _, f := range n.Entries() {
		if !volumename.Valid(f.Name) {
			l.Problem(f.Value, "volume name %s invalid, must be up to 63 letters, digits, _, - and ., and begin with a letter or digit",
				tree.Quote(f.Name))
		}
		l.declared[f.Name] = f.Value
	}
}

// sharedVolume returns a declared volume, or a directory in one. It returns false if source names neither.
func (l *Loader) sharedVolume(spec *api.ServiceSpec, n *tree.Node, source string) (api.Volume, bool) {
	name, sub, _ := strings.Cut(source, "/")
	if l.declared[name] == nil {
		return api.Volume{}, false
	}
	if !values.CleanAbs("/" + sub) {
		l.Problem(n, "service %s: the directory in volume %s must be a path without . or ..", spec.Name, tree.Quote(n.Source))
	}
	return api.Volume{Name: name, Shared: true, Sub: path.Clean("/" + sub)[1:]}, true
}

// User is a service with its part of the manifest.
type User struct {
	Spec *api.ServiceSpec
	Node *tree.Node
}

// Share checks the volumes of all services against each other, and gives a shared one the same storage in all.
func (l *Loader) Share(users []User) {
	l.shareAlike(users)
	sizes, first := map[string]api.Bytes{}, map[string]api.ServiceName{}
	for _, u := range users {
		l.checkSharer(u)
		for _, v := range u.Spec.Volumes {
			if v.Shared {
				sizes[v.Name] = max(sizes[v.Name], v.Size)
			}
		}
		l.reportSeparate(u, first)
	}
	for _, u := range users {
		for i := range u.Spec.Volumes {
			if v := &u.Spec.Volumes[i]; v.Shared {
				v.Size = sizes[v.Name]
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(l.declared)) {
		if _, used := sizes[name]; !used {
			l.Warn(l.declared[name], "no service has volume %s", tree.Short(name)).Hint("name it under volumes of a service")
		}
	}
}

// reportSeparate reports the volumes that a service names like an earlier one, and yet does not share with it, because
// the manifest does not declare them. first has the first service that lists each name.
func (l *Loader) reportSeparate(u User, first map[string]api.ServiceName) {
	for _, item := range u.Node.Get("volumes").Elements() {
		name, _, _ := strings.Cut(item.String(""), ":")
		shown, _, _ := strings.Cut(item.Source, ":")
		own := slices.ContainsFunc(u.Spec.Volumes, func(v api.Volume) bool { return v.Name == name && !v.Shared })
		switch other := first[name]; {
		case !own, other == u.Spec.Name:
		case other == "":
			first[name] = u.Spec.Name
		default:
			l.Warn(item, "services %s and %s each have their own volume %s, and do not see each other's files", other,
				u.Spec.Name, tree.Short(shown)).
				Hint("to share it, declare it under volumes at the top of the manifest; " +
					"otherwise give them different names")
		}
	}
}

// checkSharer refuses a shared volume for a service whose copies have their own.
func (l *Loader) checkSharer(u User) {
	if shared := u.Spec.SharedVolumes(); len(shared) > 0 && (u.Spec.Agent || u.Spec.Stateful()) {
		l.Problem(u.Node.Get("volumes"),
			"service %s is stateful or an agent, so each copy has its own volumes, and none that is shared like %s", u.Spec.Name,
			tree.Short(shared[0])).Hint("remove the volume from the top of the manifest, or remove stateful or agent")
	}
}
