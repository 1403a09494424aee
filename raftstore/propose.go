package raftstore

import (
	"context"
	"errors"
	"slices"
	"syscall"
	"time"

	"github.com/hashicorp/raft"

	"slipway/api"
	"slipway/raftstore/state"
)

// Limits of a proposal.
const (
	// groupMax is how many waiting proposals share one Raft entry. flightMax is how many such entries are in progress.
	// Proposals that arrive in the meantime share the next entry, so they cost each replica less.
	groupMax  = 1024
	flightMax = 2
	// queueMax is the length of the queue of proposals. If it is full, callers block.
	queueMax     = 4096
	applyTimeout = 30 * time.Second
)

// proposal is encoded entries that wait for their results.
type proposal struct {
	encoded []byte
	count   int         // of its entries
	done    chan answer // capacity 1
	// term is the only term in which it may be committed, because it depends on what was read then; 0 allows any.
	term uint64
	// repeatable means that it has a request ID, so it is applied once however often it is proposed.
	repeatable bool
}

type answer struct {
	results []state.Result
	err     error
}

// Propose applies one entry on a quorum. The error says whether it was proposed at all. If the state rejects the
// command, the reason is in Result.Err. A command that is too large for one log entry is applied in parts, if it can
// be split.
func (s *Store) Propose(ctx context.Context, e state.Entry) (state.Result, error) {
	if s.log.DiskFull() && grows(e.Command) {
		return state.Result{}, s.full(syscall.ENOSPC)
	}
	parts, refused := s.portions(e)
	if len(parts) == 0 {
		return state.Result{}, refused
	}
	whole, call := initialResult(parts, refused), callOf(ctx)
	for _, b := range parts {
		results, err := s.apply(ctx, proposal{encoded: b, count: 1, term: call.Term(), repeatable: e.Request != ""})
		call.proposed(err) // also if it was rejected, because that happens in the log too
		if err != nil {
			return state.Result{}, err
		}
		if len(parts) == 1 && refused == nil {
			return results[0], nil
		}
		mergeResult(&whole, results[0])
	}
	return whole, nil
}

// ProposeBatch applies entries in order, in one Raft entry.
func (s *Store) ProposeBatch(ctx context.Context, entries []state.Entry) ([]state.Result, error) {
	if len(entries) == 0 {
		return nil, nil
	}
	b, err := s.encode(entries)
	if err != nil {
		return nil, err
	}
	if err := checkEntrySize(entries[0].Command, len(b)); err != nil {
		return nil, err
	}
	return s.apply(ctx, proposal{encoded: b, count: len(entries)})
}

// apply submits a proposal and waits for its results.
func (s *Store) apply(ctx context.Context, p proposal) ([]state.Result, error) {
	p.done = make(chan answer, 1)
	if err := s.submit(ctx, p); err != nil {
		return nil, err
	}
	return s.answer(ctx, p)
}

// ProposeEach applies entries in order, in as few Raft entries as possible. Entries of other callers may be applied in
// between. An entry that the log does not accept is left out, and its result says why. After an error, some entries
// may have been applied.
func (s *Store) ProposeEach(ctx context.Context, entries []state.Entry) ([]state.Result, error) {
	results, whole := make([]state.Result, len(entries)), make([]bool, len(entries))
	var waiting []shared
	var next shared
	flush := func() error {
		if next.count == 0 {
			return nil
		}
		next.done = make(chan answer, 1)
		waiting = append(waiting, next)
		err := s.submit(ctx, next.proposal)
		next = shared{}
		return err
	}
	for i, e := range entries {
		parts, refused := s.portions(e)
		results[i], whole[i] = initialResult(parts, refused), len(parts) == 1 && refused == nil
		for _, b := range parts {
			if len(next.encoded)+len(b) > entryMax {
				if err := flush(); err != nil {
					return nil, err
				}
			}
			next.encoded, next.count, next.of = append(next.encoded, b...), next.count+1, append(next.of, i)
		}
	}
	if err := flush(); err != nil {
		return nil, err
	}
	for _, p := range waiting {
		answers, err := s.answer(ctx, p.proposal)
		if err != nil {
			return nil, err
		}
		for n, i := range p.of {
			if whole[i] {
				results[i] = answers[n] // a plan has many events and changes to copy
			} else {
				mergeResult(&results[i], answers[n])
			}
		}
	}
	return results, nil
}

// shared is a proposal of several entries, or parts of them. of has the position of each in the call.
type shared struct {
	proposal
	of []int
}

// submit queues a proposal.
func (s *Store) submit(ctx context.Context, p proposal) error {
	select {
	case s.proposals <- p:
		return nil
	default: // the other select locks channels that all callers share
	}
	select {
	case s.proposals <- p:
		return nil
	case <-ctx.Done():
		return api.Errorf(api.CodeUnavailable, "the change was not proposed: %w", context.Cause(ctx))
	case <-s.closed:
		return errClosed()
	case <-s.watchdog.silenced:
		return s.explain(raft.ErrNotLeader)
	}
}

// answer waits for the result of a proposal.
func (s *Store) answer(ctx context.Context, p proposal) ([]state.Result, error) {
	select {
	case a := <-p.done:
		return a.results, a.err
	case <-ctx.Done():
		return nil, api.Errorf(api.CodeUnavailable,
			"the change may have been applied; repeat it with the same request ID: %w", context.Cause(ctx))
	case <-s.grouped:
		return nil, errClosed()
	case <-s.watchdog.silenced: // Raft never answers while its disk hangs
		if p.repeatable {
			return nil, s.explain(raft.ErrNotLeader)
		}
		return nil, s.explain(errSilenced)
	}
}

func errClosed() error { return api.Errorf(api.CodeUnavailable, "this server is stopping") }

// group passes proposals to Raft, and joins waiting ones into one entry.
func (s *Store) group() {
	defer close(s.grouped)
	var carry *proposal
	flights := make(chan struct{}, flightMax) // has one element for each entry in progress
	defer awaitFlights(flights)
	for {
		select {
		case flights <- struct{}{}:
		case <-s.closed:
			return
		}
		var first proposal
		if carry != nil {
			first, carry = *carry, nil
		} else {
			select {
			case first = <-s.proposals:
			case <-s.closed:
				<-flights
				return
			}
		}
		batch, size := []proposal{first}, len(first.encoded)
	join:
		for len(batch) < groupMax {
			select {
			case p := <-s.proposals:
				if size+len(p.encoded) > entryMax {
					carry = &p
					break join
				}
				batch, size = append(batch, p), size+len(p.encoded)
			default:
				break join
			}
		}
		s.propose(batch, func() { <-flights })
	}
}

// landingMax is how long a store that closes waits for its entries in progress. Without a majority they do not end.
const landingMax = time.Second

// awaitFlights lets the entries in progress end. After its shutdown, Raft never answers for one that is committed and
// not yet applied.
func awaitFlights(flights chan<- struct{}) {
	limit := time.After(landingMax)
	for range cap(flights) {
		select {
		case flights <- struct{}{}:
		case <-limit:
			return
		}
	}
}

// propose passes one entry to Raft. A goroutine waits for the result and calls landed, so that the next entry can
// follow. Concatenated encodings of batches are the encoding of one batch.
func (s *Store) propose(batch []proposal, landed func()) {
	batch = s.refuseFormer(batch)
	if len(batch) == 0 {
		landed()
		return
	}
	encoded := make([][]byte, len(batch))
	for i, p := range batch {
		encoded[i] = p.encoded
	}
	began := time.Now()
	future := s.raft.Apply(slices.Concat(encoded...), applyTimeout)
	go func() {
		err := future.Error()
		landed()
		if err != nil {
			answerAll(batch, nil, s.explain(err))
			return
		}
		if s.cfg.Committed != nil {
			s.cfg.Committed(time.Since(began))
		}
		if err, failed := future.Response().(error); failed {
			answerAll(batch, nil, stopped(err))
			return
		}
		answerAll(batch, future.Response().([]state.Result), nil)
	}()
}

// refuseFormer refuses the proposals of a former term, and returns the others. A follower refuses what reaches Raft.
func (s *Store) refuseFormer(batch []proposal) []proposal {
	term := s.raft.CurrentTerm()
	return slices.DeleteFunc(batch, func(p proposal) bool {
		former := p.term != 0 && p.term != term
		if former {
			p.done <- answer{err: s.explain(raft.ErrNotLeader)}
		}
		return former
	})
}

func answerAll(batch []proposal, results []state.Result, err error) {
	for _, p := range batch {
		if err != nil {
			p.done <- answer{err: err}
			continue
		}
		n := p.count
		p.done <- answer{results: results[:n:n]}
		results = results[n:]
	}
}

// explain converts an error of Raft into an API error.
func (s *Store) explain(err error) error {
	if errors.Is(err, raft.ErrNotLeader) {
		_, addr := s.Leader()
		if addr == "" {
			addr = "not known"
		}
		return api.Errorf(api.CodeNotLeader, "this server does not lead the rack; the leader is %s: %w", addr, err)
	}
	if errors.Is(err, raft.ErrLeadershipTransferInProgress) || errors.Is(err, raft.ErrEnqueueTimeout) {
		return api.Errorf(api.CodeNotLeader, "this server takes no changes now, and has not stored this one; try again: %w",
			err)
	}
	if errors.Is(err, syscall.ENOSPC) {
		return s.full(err)
	}
	return api.Errorf(api.CodeUnavailable, "the change may have been applied; repeat it with the same request ID: %w", err)
}

// full returns the error for a change that does not fit on the disk.
func (s *Store) full(err error) error {
	return api.Errorf(api.CodeExhausted,
		"the disk of this server is full and the change was not stored; free space for %s and try again: %w", s.cfg.Dir, err)
}

// grows reports whether a command is refused while the log uses its reserve. That is so for commands that add to the
// rack, but not for those that stop, delete or roll back.
func grows(c state.Command) bool {
	switch c.(type) {
	case state.CreateApp, state.CreateBuild, state.CreateRelease:
		return true
	}
	return false
}
