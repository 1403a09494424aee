package web

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"runtime"
	"sync"

	"golang.org/x/crypto/bcrypt"

	"slipway/api"
)

// refusedMax is how many wrong passwords are remembered, so that a client that repeats one costs nothing.
const refusedMax = 4096

// users are those who may use a service.
type users struct {
	hashes map[string][]byte
	key    [32]byte      // of the digests below
	slots  chan struct{} // for comparisons at the same time: each needs a processor for 50 ms or more

	mu sync.Mutex

	accepted, refused map[[32]byte]struct{}
}

// newUsers returns the users of a service; nil if everybody may use it.
func newUsers(list []api.Login) *users {
	if len(list) == 0 {
		return nil
	}
	u := &users{
		hashes: make(map[string][]byte, len(list)), slots: make(chan struct{}, max(1, runtime.GOMAXPROCS(0)/4)),
		accepted: map[[32]byte]struct{}{}, refused: map[[32]byte]struct{}{},
	}
	rand.Read(u.key[:]) // never fails
	for _, l := range list {
		u.hashes[l.User] = []byte(l.Hash)
	}
	return u
}

// check reports whether a user has a password. It compares hashes only the first time, and waits while others do, so
// that clients who guess passwords cannot use up the node.
func (u *users) check(ctx context.Context, user, password string) bool {
	digest := u.digest(user, password)
	if ok, known := u.known(digest); known {
		return ok
	}
	select {
	case u.slots <- struct{}{}:
		defer func() { <-u.slots }()
	case <-ctx.Done():
		return false
	}
	if ok, known := u.known(digest); known { // another request has compared them meanwhile
		return ok
	}
	hash, exists := u.hashes[user]
	if !exists { // compare anyway, so that the time of the answer does not tell who exists
		for _, hash = range u.hashes {
			break
		}
	}
	ok := bcrypt.CompareHashAndPassword(hash, []byte(password)) == nil && exists
	u.mu.Lock()
	defer u.mu.Unlock()
	if ok {
		u.accepted[digest] = struct{}{} // at most one for each user
		return true
	}
	if len(u.refused) >= refusedMax {
		clear(u.refused)
	}
	u.refused[digest] = struct{}{}
	return false
}

// digest stands for a name and a password. Without the key it says nothing about them, so the time that a map needs to
// find it does not either.
func (u *users) digest(user, password string) (d [32]byte) {
	mac := hmac.New(sha256.New, u.key[:])
	mac.Write([]byte(user))
	mac.Write([]byte{0})
	mac.Write([]byte(password))
	mac.Sum(d[:0])
	return d
}

func (u *users) known(digest [32]byte) (accepted, known bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if _, accepted = u.accepted[digest]; accepted {
		return true, true
	}
	_, known = u.refused[digest]
	return false, known
}
