package files

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"sync"
	"time"

	"slipway/api"
	"slipway/internal/filetree"
)

const (
	// quickPass is how long a pass may take for the next one to be the frozen one. After a longer one, much may have
	// changed meanwhile.
	quickPass = 2 * time.Second
	// freezesMax is how often a backup freezes the processes before it gives up on having the files of one moment.
	freezesMax = 3
	// startsEvery is how often a backup looks whether it can freeze the processes now.
	startsEvery = 250 * time.Millisecond
)

// backup is a backup in progress.
type backup struct {
	*job
	packer *packer
	lists  lists
	frozen time.Duration
}

// backUp sends what has changed since the last backup, and the new list.
func (j *job) backUp(ctx context.Context) error {
	b := &backup{job: j, packer: newPacker(j.conn, j.work), lists: lists{dir: j.work}}
	if err := b.loadLast(); err != nil {
		return err
	}
	summary, err := b.settle(ctx)
	if err != nil {
		return err
	}
	if err := b.packer.finish(); err != nil {
		return err
	}
	summary.Frozen, summary.Packs = b.frozen, slices.Sorted(maps.Keys(b.packer.named))
	list, err := os.Open(b.lists.last())
	if err != nil {
		return err
	}
	defer list.Close()
	if err := j.conn.Say(filetree.Note{Summary: &summary}); err != nil {
		return err
	}
	if err := filetree.CompressList(j.conn, list); err != nil {
		return err
	}
	return j.conn.Say(filetree.Note{})
}

// loadLast receives the list of the last backup. Without one, or with one that is damaged, all files are read.
func (b *backup) loadLast() error {
	f, err := os.Create(b.lists.next())
	if err != nil {
		return err
	}
	defer f.Close() // it is written without a buffer
	err = b.packer.learn(filetree.NewReader(io.TeeReader(filetree.ExpandList(b.conn), f)), b.Packs)
	if filetree.IsDamaged(err) {
		b.lists.count = 0
	} else if err != nil {
		return err
	}
	_, err = b.conn.Hear()
	return err
}

// pass walks over the volumes once.
func (b *backup) pass(ctx context.Context, frozen bool) (*pass, error) {
	p, last := &pass{visitor: b.packer, frozen: frozen}, b.lists.last()
	clear(b.packer.named)
	b.packer.cancelled = ctx.Err
	return p, p.run(ctx, b.dir, b.Volumes, last, b.lists.next())
}

// settle repeats passes until the list is that of one moment: a pass finds no change, or nothing ran during it.
func (b *backup) settle(ctx context.Context) (filetree.Summary, error) {
	freeze, freezes, took := false, 0, time.Duration(0)
	for n := 0; ; n++ {
		var p *pass
		var still bool
		var err error
		began := time.Now()
		if freeze = n > 0 && (took <= quickPass || !freeze && n > 1); !freeze {
			p, err = b.pass(ctx, false)
		} else {
			freezes++
			p, still, err = b.frozenPass(ctx)
		}
		if err != nil {
			return filetree.Summary{}, err
		}
		if p.Torn = !still && p.differs; !p.Torn || freezes == freezesMax {
			return p.Summary, nil
		}
		if freeze {
			b.awaitStarts(ctx)
		}
		took = time.Since(began)
	}
}

// awaitStarts waits until the processes that have the volumes run, for at most usersMax. Before that they cannot be
// frozen. Its first pause lets the agent notice those that have just ended.
func (b *backup) awaitStarts(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, usersMax)
	defer cancel()
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(startsEvery):
		}
		if !slices.ContainsFunc(slices.Collect(maps.Keys(b.users())), b.cfg.Starting) {
			return
		}
	}
}

// frozenPass freezes the processes that have the volumes for a pass. still reports whether none ran during all of it.
// What it finds waits on the disk meanwhile, so that the pause does not depend on the network.
func (b *backup) frozenPass(ctx context.Context) (p *pass, still bool, err error) {
	select {
	case b.freezing <- struct{}{}:
	case <-ctx.Done():
		return nil, false, context.Cause(ctx)
	}
	began, users := time.Now(), b.users()
	thaw, all, err := b.freeze(ctx, users)
	limit := time.AfterFunc(b.cfg.FreezeMax-time.Since(began), func() { _ = thaw() }) // its error is returned below
	b.packer.hold = true
	if err == nil {
		p, err = b.pass(ctx, true)
	}
	still = limit.Stop() && all
	for id := range b.users() {
		still = still && users[id]
	}
	err = errors.Join(err, thaw())
	<-b.freezing
	if len(users) > 0 {
		b.frozen += min(time.Since(began), b.cfg.FreezeMax)
	}
	if err != nil {
		return nil, false, err
	}
	return p, still, b.packer.release()
}

// freezeSlack is how long after their limit the runtime thaws processes that the agent has not.
const freezeSlack = 2 * time.Second

// freeze freezes processes, and reports whether all of them ran: one that does not yet may start at any time. thaw may
// be called often, and must be called also after an error.
func (b *backup) freeze(ctx context.Context, users map[api.ProcessID]bool) (thaw func() error, all bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, b.cfg.FreezeMax)
	defer cancel()
	var thaws []func() error
	thaw = sync.OnceValue(func() (err error) {
		for _, one := range thaws {
			err = errors.Join(err, one())
		}
		return err
	})
	for id := range users {
		one, err := b.cfg.Freezer.Freeze(ctx, id, b.cfg.FreezeMax+freezeSlack)
		if err == nil {
			thaws = append(thaws, one)
		} else if api.CodeOf(err) != api.CodeNotFound {
			return thaw, false, fmt.Errorf("freeze process %s: %w", id, err)
		}
	}
	return thaw, len(thaws) == len(users), nil
}
