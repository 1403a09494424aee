// Package memory keeps a node from running out of memory. The kernel kills a process only after it has dropped nearly
// all cached files, including the code of running programs, and by then the machine may not have answered for minutes.
// So a Guard kills earlier. In case it is too late, it keeps a limit on all containers together, and the kernel's OOM
// scores follow the same order.
package memory

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"slipway/api"
	"slipway/runtime"
)

// Class says how early a process gives way.
type Class int

// The classes, in the order in which they give way.
const (
	Build Class = iota
	Task        // also one-offs, hooks, timer runs, and the databases that test a backup
	App
	Database // any resource, with its standbys and its pooler
)

// ClassOf returns the class of a process.
func ClassOf(a *api.Assignment) Class {
	switch {
	case a.Kind == api.KindBuild:
		return Build
	case a.Kind != api.KindService && a.Kind != api.KindStandby:
		return Task
	case a.Spec.Resource != "" || a.Spec.PoolerOf != "":
		return Database
	}
	return App
}

// OOMScore returns the oom_score_adj of a class. The kernel adds a process's share of the memory, in thousandths, so
// the scores are as far apart as possible.
func (c Class) OOMScore() int {
	switch c {
	case Database:
		return runtime.OOMScore
	case App:
		return 600
	}
	return 1000
}

// User is a container, or all builds of the node together.
type User struct {
	ID    api.ProcessID // "" for the builds
	Name  string        // copies of a service have the same name
	Class Class
	Used  api.Bytes
	// Guaranteed is the memory that is set aside for it.
	Guaranteed api.Bytes
}

// worthKilling is the least memory that a kill must free. Without it, one large program outside the rack would cost
// every small app its life, and nothing would be gained.
const worthKilling = 16 * api.MiB

// victim returns who gives way next: in the first class, the user that is furthest above its guarantee. Databases are
// left to the kernel.
func victim(users []User) (User, bool) {
	users = slices.DeleteFunc(slices.Clone(users), func(u User) bool {
		return u.Class == Database || u.Used < worthKilling || u.Used <= u.Guaranteed
	})
	if len(users) == 0 {
		return User{}, false
	}
	return slices.MinFunc(users, func(a, b User) int {
		return cmp.Or(cmp.Compare(a.Class, b.Class), cmp.Compare(b.Used-b.Guaranteed, a.Used-a.Guaranteed))
	}), true
}

// namedMax is how many users a description names.
const namedMax = 5

// describe says who uses the memory.
func describe(l Level, users []User) string {
	const rest = "the rack and other programs"
	used := map[string]api.Bytes{rest: l.Total - l.Available}
	for _, u := range users {
		used[u.Name] += u.Used
		used[rest] -= u.Used
	}
	maps.DeleteFunc(used, func(_ string, size api.Bytes) bool { return size < api.MiB })
	names := slices.SortedFunc(maps.Keys(used), func(a, b string) int {
		return cmp.Or(cmp.Compare(used[b], used[a]), cmp.Compare(a, b))
	})
	var largest []string
	for _, name := range names[:min(len(names), namedMax)] {
		largest = append(largest, fmt.Sprintf("%s %d MiB", name, used[name]/api.MiB))
	}
	return fmt.Sprintf("%d of %d MiB were available; the largest users were: %s",
		l.Available/api.MiB, l.Total/api.MiB, strings.Join(largest, ", "))
}
