// Package disks shows what is on the rack's disks, and frees space on those of the servers. See DESIGN.md.
package disks

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/singleflight"

	"slipway/api"
	"slipway/server/data/volumes"
	"slipway/server/panics"
	"slipway/server/term"
	"slipway/server/troubles"
)

const (
	// askAtOnce is how many machines are asked at the same time.
	askAtOnce = 32
	// A machine has quickMax to report its free space, and slowMax to measure or delete files.
	quickMax, slowMax = 5 * time.Second, 2 * time.Minute
)

// Archives keeps the history of databases; see package wal.
type Archives interface {
	DiskUse(ctx context.Context) ([]api.DiskUse, error)
	Trim(ctx context.Context, app api.AppName, bytes api.Bytes) (api.Bytes, error)
	SweepNow(ctx context.Context) error
}

// Config configures a Manager.
type Config struct {
	// ID is that of this server, and Stores are its stores.
	ID       string
	Stores   *Stores
	Store    term.Store
	Volumes  volumes.Config
	Archives Archives
	// AskServer reaches Stores.Answer on another server.
	AskServer func(context.Context, *api.Server, Request) (Reply, error)
	// AskNode measures the disks of a node. With free, the node first deletes what it can rebuild.
	AskNode func(ctx context.Context, node api.NodeID, free bool) ([]api.DiskUsage, error)
	Log     *slog.Logger
}

// Manager is the leader's side. It is safe for concurrent use.
type Manager struct {
	cfg       Config
	available *prometheus.GaugeVec
	measuring singleflight.Group

	mu       sync.Mutex
	last     *api.DiskReport // nil if there is none
	findings troubles.Disks
}

// New returns a Manager, and registers its metric.
func New(cfg Config, metrics prometheus.Registerer) (*Manager, error) {
	m := &Manager{cfg: cfg, available: newAvailableGauge()}
	return m, metrics.Register(m.available)
}

// Run watches the disks for one term of the leader.
func (m *Manager) Run(ctx context.Context) error {
	stop := term.Beside(ctx, m.watchServers, m.watchGrowth)
	<-ctx.Done()
	stop()
	m.available.Reset()
	m.note(func(f *troubles.Disks) { *f = troubles.Disks{} })
	return nil
}

// Findings returns what `slipway status` needs to know.
func (m *Manager) Findings() troubles.Disks {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.findings
}

func (m *Manager) note(change func(*troubles.Disks)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	change(&m.findings)
}

// serverReply is a Reply with its sender.
type serverReply struct {
	Reply
	server *api.Server
}

// askServers returns the replies of the servers that answer, and the errors of the others.
func (m *Manager) askServers(ctx context.Context, r Request) ([]serverReply, error) {
	v := m.cfg.Store.View()
	if r.Collect || r.Uses {
		r.Index = v.Index()
	}
	return askAll(ctx, slices.Collect(v.Servers()), func(s *api.Server) (serverReply, error) {
		reply, err := m.askServer(ctx, s, r)
		if err != nil {
			return serverReply{}, fmt.Errorf("server %s: %w", s.Called(), err)
		}
		return serverReply{reply, s}, nil
	})
}

// askServer first makes sure that another server answers at all, so that a dead one does not cost slowMax.
func (m *Manager) askServer(ctx context.Context, s *api.Server, r Request) (Reply, error) {
	ctx, cancel := context.WithTimeout(ctx, slowMax)
	defer cancel()
	if s.ID == m.cfg.ID {
		return m.cfg.Stores.Answer(ctx, r)
	}
	quick, cancel := context.WithTimeout(ctx, quickMax)
	defer cancel()
	reply, err := m.cfg.AskServer(quick, s, Request{Index: r.Index})
	if err != nil || r == (Request{}) {
		return reply, err
	}
	return m.cfg.AskServer(ctx, s, r)
}

// askAll asks some machines concurrently. It returns the answers in their order, without those that failed.
func askAll[M, A any](ctx context.Context, machines []M, ask func(M) (A, error)) (answers []A, err error) {
	all := make([]A, len(machines))
	errs := make([]error, len(machines))
	var group errgroup.Group
	group.SetLimit(askAtOnce)
	for i, machine := range machines {
		group.Go(func() error {
			errs[i] = panics.Catch(ctx, func() (err error) {
				all[i], err = ask(machine)
				return err
			})
			return nil
		})
	}
	_ = group.Wait() // errs has the failures
	for i, answer := range all {
		if errs[i] == nil {
			answers = append(answers, answer)
		}
	}
	return answers, errors.Join(errs...)
}

// surveyVault measures the vault, which only the leader can. Every server has a copy of all of it.
func (m *Manager) surveyVault(ctx context.Context) ([]api.DiskUse, error) {
	inv, err := m.cfg.Volumes.Inventory(ctx)
	if err != nil {
		return nil, fmt.Errorf("measure the backups of volumes: %w", err)
	}
	var collectable api.Bytes
	for _, f := range inv.Garbage {
		collectable += f.Size
	}
	stock := contents{volumes: inv.Backups}.stock(m.cfg.Store.View(), time.Now())
	history, err := m.cfg.Archives.DiskUse(ctx)
	if err != nil {
		return nil, fmt.Errorf("measure the history of databases: %w", err)
	}
	return append(withGarbage(stock.Uses(), inv.Size, collectable), history...), nil
}

// collect deletes the garbage on all servers.
func (m *Manager) collect(ctx context.Context) error {
	_, err := m.askServers(ctx, Request{Collect: true})
	return errors.Join(err, m.cfg.Volumes.SweepNow(ctx))
}
