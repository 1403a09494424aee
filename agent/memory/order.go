// Package memory keeps a node from running out of memory. The kernel kills a process only after it has dropped nearly
// all cached files, including the code of running programs, and by then the machine may not have answered for minutes.
// So a Guard kills earlier. In case it is too late, it keeps a limit on all containers together, and the kernel chooses
// by the same OOM scores.
package memory

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"slipway/api"
	"slipway/internal/room"
	"slipway/runtime"
)

// Class is the OOM score of a kind of process, before its reservation is subtracted.
type Class int

// The classes, in the order in which they are killed if they use the same amount of memory.
const (
	Build    Class = 1000
	App      Class = 700
	Sized    Class = 400              // cannot exceed its explicit size
	Database Class = runtime.OOMScore // any resource, with its standbys and its pooler
)

// User is a container, or all builds of the node together.
type User struct {
	ID    api.ProcessID // "" for the builds
	Name  string        // copies of a service have the same name
	Class Class
	// Task is set if a kill loses work: for tasks, one-offs, hooks, timer runs, restores and backup tests.
	Task bool
	// Used does not include cached files, because the kernel can free those without a kill.
	Used api.Bytes
	// Guaranteed is its explicit size. A default size is shared with others, so it guarantees nothing.
	Guaranteed api.Bytes
}

// UserOf describes a container of a process.
func UserOf(a *api.Assignment, measured runtime.Stats) User {
	u := User{ID: a.Process, Name: fmt.Sprintf("%s/%s", a.App, a.Service), Class: App, Used: measured.Resident}
	u.Guaranteed = room.Written(a.Ask, room.DefaultsIn(&a.Spec, a.Ask)).Memory
	if u.Guaranteed > 0 && a.Spec.Scale.MemoryLimit <= u.Guaranteed {
		u.Class = Sized
	}
	if a.Kind != api.KindService && a.Kind != api.KindStandby {
		u.Name += fmt.Sprintf(" (%s)", a.Kind)
		u.Task = true
	} else if a.Spec.Resource != "" || a.Spec.PoolerOf != "" {
		u.Class = Database
	}
	return u
}

// OOMScore returns the user's oom_score_adj on a node that has the given memory for its processes. The kernel adds a
// process's share of that memory, in thousandths, so the sum follows the use beyond the reservation. A task gets an
// allowance on top: enough to outlast the apps, but not so much that its own leak gets them all killed.
func (u User) OOMScore(capacity api.Bytes) int {
	reserved := u.Guaranteed
	if u.Task {
		reserved += min(capacity/8, 256*api.MiB)
	}
	share := math.Ceil(1000 * float64(reserved) / float64(max(capacity, 1)))
	return max(int(u.Class)-int(share), int(Database))
}

// worthKilling is the least memory that a kill must free. Without it, one large program outside the rack would cost
// every small app its life, and nothing would be gained.
const worthKilling = 16 * api.MiB

// victims returns who may be killed, in order. It ranks users as the kernel does, but by whole containers. Databases,
// and users within their size, are left to the kernel.
func victims(users []User, capacity api.Bytes) []User {
	users = slices.DeleteFunc(slices.Clone(users), func(u User) bool {
		return u.Class == Database || u.Used < worthKilling || u.Used <= u.Guaranteed
	})
	points := func(u User) api.Bytes { return u.Used + api.Bytes(u.OOMScore(capacity))*capacity/1000 }
	slices.SortFunc(users, func(a, b User) int { return cmp.Compare(points(b), points(a)) })
	return users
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
