package containers

import (
	"errors"
	"fmt"
	"hash/fnv"
	"os"
	"path/filepath"
	"strconv"
	"sync"

	"slipway/api"
	"slipway/internal/userns"
)

// Users gives each owner of processes a range of IDs. It is nil on a node without user namespaces.
type Users struct {
	// Dir has a link from the number of each range to its owner. A reboot may remove it.
	Dir string
	mu  sync.Mutex
}

// RangeOf returns the range for a process; 0 if it runs with the users of the node.
func (u *Users) RangeOf(a *api.Assignment) (userns.Range, error) {
	switch {
	case a.Users == nil, u == nil && !a.Users.Required:
		return 0, nil
	case u == nil:
		return 0, api.Errorf(api.CodeDenied, "service %s needs a user namespace, and this node has none; its log says why",
			a.Service)
	case a.Spec.NeedsHostUsers() != "":
		return 0, api.Errorf(api.CodeDenied, "service %s must run in a user namespace, and cannot, because %s", a.Service,
			a.Spec.NeedsHostUsers())
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	owners, err := u.owners()
	if err != nil {
		return 0, err
	}
	for n, owner := range owners {
		if owner == a.Users.Owner {
			return userns.Numbered(n), nil
		}
	}
	// The search begins elsewhere for each owner, so a range is seldom used again soon.
	hash := fnv.New32a()
	hash.Write([]byte(a.Users.Owner))
	for i := range userns.Count {
		if n := (int(hash.Sum32()>>1) + i) % userns.Count; owners[n] == "" {
			return userns.Numbered(n), os.Symlink(a.Users.Owner, u.link(n))
		}
	}
	return 0, api.Errorf(api.CodeExhausted, "all %d ranges of user IDs of this node are in use", userns.Count)
}

// Collect frees the ranges of all owners but those of some processes.
func (u *Users) Collect(all []api.Assignment) error {
	if u == nil {
		return nil
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	used := map[string]bool{}
	for _, a := range all {
		if a.Users != nil {
			used[a.Users.Owner] = true
		}
	}
	owners, err := u.owners()
	for n, owner := range owners {
		if !used[owner] {
			err = errors.Join(err, os.Remove(u.link(n)))
		}
	}
	return err
}

func (u *Users) link(n int) string { return filepath.Join(u.Dir, strconv.Itoa(n)) }

// owners returns the owners by the numbers of their ranges.
func (u *Users) owners() (map[int]string, error) {
	err := os.MkdirAll(u.Dir, 0o700)
	links, unread := os.ReadDir(u.Dir)
	if err = errors.Join(err, unread); err != nil {
		return nil, fmt.Errorf("ranges of user IDs: %w", err)
	}
	owners := map[int]string{}
	for _, link := range links {
		n, err := strconv.Atoi(link.Name())
		if err == nil {
			owners[n], err = os.Readlink(u.link(n))
		}
		if err != nil {
			return nil, fmt.Errorf("ranges of user IDs: %w", err)
		}
	}
	return owners, nil
}
