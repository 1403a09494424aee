// Package leases keeps a node's leases, and ends the processes whose leases have expired. The leases are files in a
// directory in memory, so the agent and the guard share them, and they outlive both. Package internal/lease has the
// times that the servers rely on.
package leases

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"slipway/api"
	"slipway/api/pb"
	"slipway/internal/lease"
)

// The suffixes of a process's files.
const (
	termSuffix   = ".lease"
	signalSuffix = ".signal"
)

// Book holds the leases of one node.
type Book struct {
	Dir  string
	Node api.NodeID
	// Clock must be the same for all programs that share Dir, and must never be set back. See SinceBoot.
	Clock func() time.Duration
}

// Term is what the leader last granted to a process.
type Term struct {
	// Exempt means that the process needs no lease. Otherwise Until is when its lease ends, by Book.Clock.
	Exempt bool          `json:"exempt,omitempty"`
	Until  time.Duration `json:"until,omitempty"`
}

// SinceBoot returns the time since the machine booted, including the time that it was suspended.
func SinceBoot() time.Duration {
	var now unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_BOOTTIME, &now) // every supported kernel has this clock
	return time.Duration(now.Nano())
}

// Term returns the term of a process, or false if it has none. A damaged file counts as an expired lease.
func (b *Book) Term(id api.ProcessID) (t Term, ok bool) {
	doc, err := os.ReadFile(b.path(id, termSuffix))
	if err != nil {
		return Term{}, false
	}
	if json.Unmarshal(doc, &t) != nil {
		return Term{}, true
	}
	return t, true
}

// Left returns how long each lease is still valid. The time is negative for an expired lease.
func (b *Book) Left() map[api.ProcessID]time.Duration {
	left := map[api.ProcessID]time.Duration{}
	for _, id := range b.Processes() {
		if t, ok := b.Term(id); ok && !t.Exempt {
			left[id] = t.Until - b.Clock()
		}
	}
	return left
}

// Processes returns the processes that have a term.
func (b *Book) Processes() (ids []api.ProcessID) {
	files, _ := os.ReadDir(b.Dir) // the first term creates the directory
	for _, f := range files {
		if id, ok := strings.CutSuffix(f.Name(), termSuffix); ok {
			ids = append(ids, api.ProcessID(id))
		}
	}
	return ids
}

// Renew asks the leader for new terms, and records those of the given processes. A lease counts from before the
// request, so a delayed reply cannot extend it.
func (b *Book) Renew(ctx context.Context, leader pb.AgentsClient, ids []api.ProcessID) error {
	ctx, cancel := context.WithTimeout(ctx, lease.RenewEvery)
	defer cancel()
	asked := b.Clock()
	reply, err := leader.RenewLease(ctx, &pb.RenewLeaseRequest{Node: string(b.Node)})
	if err != nil {
		return pb.FromError(err)
	}
	for _, id := range ids {
		err = errors.Join(err, b.record(id, reply, asked))
	}
	return err
}

func (b *Book) record(id api.ProcessID, reply *pb.RenewLeaseReply, asked time.Duration) error {
	old, known := b.Term(id)
	exempt := slices.Contains(reply.Exempt, string(id))
	switch {
	case known && !old.Exempt && old.Until <= b.Clock():
		return nil // expiry is final, because the process may already have its stop signal
	case slices.Contains(reply.Leased, string(id)):
		return b.write(id, termSuffix, Term{Until: asked + time.Duration(reply.DurationMs)*time.Millisecond})
	case exempt && !old.Exempt:
		return b.write(id, termSuffix, Term{Exempt: true})
	case !exempt && old.Exempt:
		return os.RemoveAll(b.path(id, termSuffix))
	}
	return nil
}

// Surrender ends the term of a process now, so that no later agent starts the process again.
func (b *Book) Surrender(id api.ProcessID) error {
	t, ok := b.Term(id)
	if !ok || t.Exempt {
		return b.Forget(id)
	}
	return b.write(id, termSuffix, Term{Until: min(t.Until, b.Clock())})
}

// Forget removes the files of a process.
func (b *Book) Forget(id api.ProcessID) error {
	return errors.Join(os.RemoveAll(b.path(id, signalSuffix)), os.RemoveAll(b.path(id, termSuffix)))
}

// SetStopSignal records which signal asks a process to stop. The default is SIGTERM.
func (b *Book) SetStopSignal(id api.ProcessID, sig syscall.Signal) error {
	return b.write(id, signalSuffix, sig)
}

func (b *Book) stopSignal(id api.ProcessID) (sig syscall.Signal) {
	if doc, err := os.ReadFile(b.path(id, signalSuffix)); err != nil || json.Unmarshal(doc, &sig) != nil {
		return syscall.SIGTERM
	}
	return sig
}

func (b *Book) path(id api.ProcessID, suffix string) string {
	return filepath.Join(b.Dir, filepath.Base(string(id)+suffix))
}

// write replaces a file atomically. It does not sync, because no lease outlives a reboot.
func (b *Book) write(id api.ProcessID, suffix string, value any) error {
	if err := os.MkdirAll(b.Dir, 0o700); err != nil {
		return fmt.Errorf("record the lease of process %s: %w", id, err)
	}
	f, err := os.CreateTemp(b.Dir, "new-")
	if err != nil {
		return fmt.Errorf("record the lease of process %s: %w", id, err)
	}
	if err = errors.Join(json.NewEncoder(f).Encode(value), f.Close()); err == nil {
		err = os.Rename(f.Name(), b.path(id, suffix))
	}
	if err != nil {
		return fmt.Errorf("record the lease of process %s: %w", id, errors.Join(err, os.Remove(f.Name())))
	}
	return nil
}
