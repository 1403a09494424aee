package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"syscall"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"slipway/api"
	"slipway/cmd/slipwayd/daemon"
	"slipway/internal/damage"
	"slipway/server"
)

// Ready is how to reach the rack. dev writes it to <dir>/ready once the server, the node and its router have started.
type Ready struct {
	Addr     string `json:"addr"`     // of the API
	Registry string `json:"registry"` // of registry and metrics
	CA       string `json:"ca"`       // file
	Token    string `json:"token"`    // file
	HTTP     int    `json:"http"`
	HTTPS    int    `json:"https"`
	Pid      int    `json:"pid"`
}

func devCommand() *cobra.Command {
	var s serverFlags
	var a agentFlags
	cmd := &cobra.Command{
		Use: "dev", Short: "Run a development rack on this machine", Args: cobra.NoArgs,
		Long: "Run a server and a node in one process, so that you can try out Slipway and\n" +
			"develop apps. Other machines cannot reach this rack unless you change its\n" +
			"addresses. For a public machine, use `slipwayd setup` instead.\n\n" +
			"If a default port is in use, the rack picks the next free port, tells you, and\n" +
			"keeps using that port on later starts. A port that you set with a flag is never\n" +
			"changed.\n\n" +
			"Ctrl-C stops slipwayd, but the containers keep running. To stop them too, run\n" +
			"`slipwayd down`.",
		Example: "  slipwayd dev\n  slipwayd dev --http 80 --https 443",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := a.check(); err != nil {
				return err
			}
			if err := s.check(); err != nil {
				return err
			}
			log, err := newLogger(s.log, s.debug)
			if err != nil {
				return err
			}
			p, err := createPaths(s.dir)
			if err != nil {
				return err
			}
			releaseBallast(p, log)
			unlock, err := lock(p)
			if err != nil {
				return err
			}
			defer unlock()
			if err := damage.NewRepairs(log).Discard(damage.CheckJSON(p.data(portsFile))); err != nil {
				return err
			}
			if err := choosePorts(cmd, p); err != nil {
				return err
			}
			own := keepOwnLines(p.logs(), log)
			return own.during(func() error { return dev(cmd.Context(), p, s, a, own) })
		},
	}
	s.register(cmd)
	a.register(cmd)
	cmd.Flag("dir").DefValue = ".slipway"
	cmd.Flag("rack").DefValue = "dev"
	for _, name := range []string{"dir", "rack"} {
		if err := cmd.Flags().Set(name, cmd.Flag(name).DefValue); err != nil {
			panic(err) // the flag was registered above
		}
	}
	return cmd
}

// dev runs server and agent in one process. They use the same connections as on two machines.
func dev(ctx context.Context, p paths, s serverFlags, a agentFlags, own *ownLines) error {
	s.dir, s.bootstrap, s.privileged = p.data("server"), true, a.privileged // no network: the node chooses its own
	if a.addr == a.host {
		a.addr = locate(a.addr)
	}
	a.host = locate(a.host)
	config := s.config(own.of("server"))
	config.Development = true
	if a.edge.https != 0 {
		config.HTTPSPort = a.edge.https // in the URLs of services
	}
	srv, err := server.New(ctx, config)
	if err != nil {
		return err
	}
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return srv.Run(ctx) })
	group.Go(func() error {
		select {
		case <-srv.Ready():
		case <-ctx.Done():
			return nil
		}
		token, err := readToken(p.data("server/" + server.JoinAgentTokenFile))
		if err != nil && !errors.Is(err, fs.ErrNotExist) { // only a new node needs it
			return err
		}
		ready := Ready{
			Addr: srv.GRPCAddr(), Registry: srv.HTTPAddr(), CA: p.data("server/" + server.TrustFile),
			Token: p.data("server/" + server.AdminTokenFile), HTTP: s.httpPort, HTTPS: s.httpsPort, Pid: os.Getpid(),
		}
		serving := func() error {
			group.Go(func() error { return whenSpaceAllows(ctx, func() error { return writeReady(p, ready) }) })
			return nil
		}
		err = runAgent(ctx, p, a, joinFlags{servers: []string{srv.GRPCAddr()}, token: token, http: s.httpPort,
			https: s.httpsPort, serving: serving}, own.of("agent"))
		if errors.Is(err, errShutDown) {
			return nil // the server keeps running
		}
		return err
	})
	err = group.Wait()
	return errors.Join(err, os.RemoveAll(p.readyFile()))
}

// lock ensures that only one process runs the rack in a directory. The kernel releases the lock when the process ends,
// for whatever reason.
func lock(p paths) (unlock func(), err error) {
	f, err := os.OpenFile(p.data("lock"), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, fmt.Errorf("lock %s: %w", p.Dir, err)
	}
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		f.Close()
		return nil, api.Errorf(api.CodeConflict, "the rack in %s is running already", p.Dir)
	}
	if err := daemon.WritePID(p.run("slipwayd.pid")); err != nil {
		f.Close()
		return nil, fmt.Errorf("lock %s: %w", p.Dir, err)
	}
	return func() { f.Close() }, nil
}

func writeReady(p paths, r Ready) error {
	doc, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return fmt.Errorf("write %s: %w", p.readyFile(), err)
	}
	tmp := p.readyFile() + ".new"
	if err := os.WriteFile(tmp, doc, 0o600); err != nil {
		return fmt.Errorf("write %s: %w", p.readyFile(), err)
	}
	return os.Rename(tmp, p.readyFile())
}

// readReady reads the file that a running rack wrote.
func readReady(p paths) (Ready, error) {
	var r Ready
	b, err := os.ReadFile(p.readyFile())
	if errors.Is(err, fs.ErrNotExist) {
		return r, api.Errorf(api.CodeUnavailable, "no rack runs in %s; start it with: slipwayd dev --dir %s", p.Dir, p.Dir)
	}
	if err == nil {
		err = json.Unmarshal(b, &r)
	}
	return r, err
}
