package server

import (
	"context"
	"time"

	"golang.org/x/sync/errgroup"

	"slipway/server/capacity/autoscale"
	"slipway/server/cloud/aws"
	"slipway/server/control"
	"slipway/server/data/passwords"
	"slipway/server/data/rehearsals"
	"slipway/server/data/standbys"
	"slipway/server/data/volumes"
	"slipway/server/edge/certificates"
	"slipway/server/edge/dnsrecords"
)

const (
	collectEvery = time.Hour
	leadAgain    = 200 * time.Millisecond
)

// lead runs a term whenever this server is the leader.
func (s *Server) lead(ctx context.Context) error {
	changes := s.store.LeaderChanges()
	leads := s.store.IsLeader()
	for {
		if !leads {
			select {
			case <-ctx.Done():
				return nil
			case leads = <-changes:
			}
			continue
		}
		term, lost := context.WithCancel(ctx)
		ended := make(chan error, 1)
		go func() { ended <- s.term(term) }()
		select {
		case <-ctx.Done():
			lost()
			<-ended
			return nil
		case leads = <-changes:
			lost()
			<-ended
		case err := <-ended:
			lost()
			// The term may fail before Raft reports that leadership is lost.
			s.cfg.Log.Warn("leader loop ended", "err", err)
			leads = s.store.IsLeader()
			select {
			case <-ctx.Done():
				return nil
			case <-time.After(leadAgain):
			}
		}
	}
}

// term is one period as the leader. First it applies everything that was committed before. Then the loop starts from
// the state alone.
func (s *Server) term(ctx context.Context) error {
	s.catchingUp.Store(true)
	err := s.store.Barrier(ctx)
	s.catchingUp.Store(false)
	if err != nil {
		return err
	}
	s.advanced()
	if err := s.bootstrap(ctx); err != nil {
		return err
	}
	if err := s.removeLostServers(ctx); err != nil {
		return err
	}
	s.cfg.Log.Info("leading")
	defer s.dispatch.Lead()()
	l := &loop{
		store: s.store, heartbeats: s.dispatch.Heartbeats, unanswered: s.dispatch.Unanswered, doubts: s.dispatch.Doubts(),
		canaries: s.canaries, now: time.Now, seed: randomSeed, settle: s.cfg.settle, log: s.cfg.Log,
		releases: s.cfg.Releases,
		proposed: s.metrics.proposed, passed: s.metrics.passed, processed: s.recordProcessed, advanced: s.advanced,
	}
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return l.run(ctx) })
	group.Go(func() error {
		return standbys.Run(ctx, standbys.Config{
			Store: s.store, Agents: tunnels{s}, Secrets: control.NewSecrets(s.keyring), Rand: randomSeed, Log: s.cfg.Log,
		})
	})
	group.Go(func() error { return s.control.RunFinisher(ctx) })
	group.Go(func() error { return s.control.RunProposals(ctx) })
	group.Go(func() error { return s.control.EndSessions(ctx) })
	group.Go(func() error { return s.control.WatchTroubles(ctx) })
	group.Go(func() error { return s.backups.Run(ctx) })
	group.Go(func() error {
		return rehearsals.Run(ctx, rehearsals.Config{Store: s.store, Agents: tunnels{s},
			Secrets: control.NewSecrets(s.keyring), Rand: randomSeed, Now: time.Now, Log: s.cfg.Log})
	})
	if !s.cfg.NoArchives {
		group.Go(func() error { return s.archives.Run(ctx) })
	}
	group.Go(func() error {
		return volumes.Run(ctx, volumes.Config{Store: s.store, Agents: tunnels{s}, Vault: s.vault, Rand: randomSeed,
			Now: time.Now, Log: s.cfg.Log})
	})
	group.Go(func() error { return s.keeper.Run(ctx) })
	group.Go(func() error {
		return passwords.Run(ctx, passwords.Config{
			Store: s.store, Agents: tunnels{s}, Secrets: control.NewSecrets(s.keyring), Now: time.Now, Log: s.cfg.Log,
		})
	})
	group.Go(func() error {
		return certificates.RotateTickets(ctx,
			certificates.TicketConfig{Store: s.store, Secrets: control.NewSecrets(s.keyring), Now: time.Now, Log: s.cfg.Log})
	})
	group.Go(func() error {
		return autoscale.Run(ctx, autoscale.Config{Store: s.store, Loads: s.dispatch.Loads, Requests: s.dispatch.Requests,
			Traffic: s.dispatch.Traffic, Held: s.dispatch.Held(), Value: s.control.MetricValue, Now: time.Now, Log: s.cfg.Log})
	})
	group.Go(func() error { return s.askCanaries(ctx) })
	if !s.isDrill() {
		group.Go(func() error { return certificates.Run(ctx, s.certificates()) })
		group.Go(func() error { return dnsrecords.Run(ctx, s.dnsRecords()) })
		group.Go(func() error { return s.git.Run(ctx) })
		group.Go(func() error { return s.alerts.Run(ctx) })
		group.Go(func() error { return s.control.RenewLogins(ctx) }) // a drill would use up the refresh tokens
		group.Go(func() error { return s.provider.Run(ctx) })
		group.Go(func() error { return aws.Run(ctx, s.aws()) })
		group.Go(func() error { return s.targets.Run(ctx) })
	}
	group.Go(func() error { return s.keepMembers(ctx) })
	return group.Wait()
}

// recordProcessed records the index of the state that the loop has processed.
func (s *Server) recordProcessed(index uint64) {
	s.advanced()
	s.processedIndex.Store(int64(index))
}

// advanced records that the leader makes progress.
func (s *Server) advanced() { s.advancedAt.Store(time.Now().UnixNano()) }

// collect periodically deletes images and sources that are no longer needed.
func (s *Server) collect(ctx context.Context) error {
	tick := time.NewTicker(collectEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
			s.collectOnce(ctx)
		}
	}
}

func (s *Server) collectOnce(ctx context.Context) {
	freed, err := s.sources.Collect(sourcesInUse(s.store.View()), sourceGrace)
	if err != nil {
		s.cfg.Log.Warn("sources not collected", "err", err)
	}
	s.cfg.Log.Info("sources collected", "freed_bytes", int64(freed))
	ctx, cancel := context.WithTimeout(ctx, collectEvery) // GC waits for uploads
	defer cancel()
	if _, err := s.registry.GC(ctx, func(repo string) map[string]bool {
		return imagesInUse(s.store.View(), repo)
	}); err != nil {
		s.cfg.Log.Warn("images not collected", "err", err)
	}
}

// sourceGrace is how long an unused source is kept. A client creates its build sooner than that after the upload.
const sourceGrace = time.Hour
