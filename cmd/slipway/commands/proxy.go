package commands

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

func (s CLI) proxyCommand() *cobra.Command {
	secure := false
	var all []*forward
	c := s.NewCommand(shell.Command{
		Use: "proxy [LOCAL:]PROCESS|SERVICE[.APP]:PORT...", Short: "Forward local ports to processes",
		Long: "Forward local ports to TCP ports of running processes, including ports that are\n" +
			"not reachable from outside the app. Press Ctrl-C to stop.\n\n" +
			"If you pass a service, each connection goes to one of its ready processes. The\n" +
			"local port is the same as the remote port unless you set LOCAL. Use 0 to pick a\n" +
			"free port.",
		Example: "  slipway ps proxy web:3000\n  slipway ps proxy 15432:db:5432 0:web:3000\n" +
			"  slipway ps proxy web.shop:3000",
		Args: shell.Between(1, -1),
		Check: func(_ context.Context, args []string) (err error) {
			all, err = s.parseForwards(args, secure)
			return err
		},
		Run: s.OnRack(func(ctx context.Context, c shell.Call) error {
			return s.proxy(ctx, c.Rack, all)
		}),
	})
	c.Flags().BoolVarP(&secure, "tls", "t", false, "connect to the remote port with TLS, without verifying its certificate")
	return c
}

// forward is a port of a process, and the local address that forwards to it.
type forward struct {
	Listen string       `json:"listen"`
	Target string       `json:"target"` // as typed
	App    api.AppName  `json:"app"`
	place  client.Place // within App
	port   uint16
	local  uint16
	tls    bool
}

// parseForwards reads the ports to forward. secure chooses TLS for the remote ports.
func (s CLI) parseForwards(args []string, secure bool) ([]*forward, error) {
	var all []*forward
	for _, arg := range args {
		f, err := parseForward(arg)
		if err != nil {
			return nil, err
		}
		if f.App == "" {
			if f.App, err = s.AppIn("."); err != nil {
				return nil, err
			}
		}
		f.tls = secure
		all = append(all, f)
	}
	return all, nil
}

// proxy forwards connections from local ports to processes until it is interrupted.
func (s CLI) proxy(ctx context.Context, rack *client.Client, all []*forward) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var listeners []net.Listener
	defer func() {
		for _, l := range listeners {
			l.Close()
		}
	}()
	for _, f := range all {
		if err := checkPlace(ctx, rack, f.App, f.place); err != nil {
			return err
		}
		l, err := net.Listen("tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(int(f.local))))
		if err != nil {
			return fmt.Errorf("listen for %s: %w; name another port as in %d:%s", f.Target, err, f.local+1, f.Target)
		}
		listeners = append(listeners, l)
		f.Listen = l.Addr().String()
	}
	if err := s.Print(all, func() error { return s.showForwards(all) }); err != nil {
		return err
	}
	var serving sync.WaitGroup
	for i, f := range all {
		serving.Go(func() { s.serveForward(ctx, rack, f, listeners[i]) })
	}
	<-ctx.Done()
	for _, l := range listeners {
		l.Close()
	}
	serving.Wait()
	return nil
}

// Forward forwards a local port to a port of a service. If the local port is taken, it uses a free one. serve forwards
// until ctx ends.
func (s CLI) Forward(
	ctx context.Context, rack *client.Client, app api.AppName, service api.ServiceName, port uint16, local int,
) (address string, serve func(), err error) {
	l, err := net.Listen("tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(local)))
	if err != nil {
		l, err = net.Listen("tcp", "127.0.0.1:0")
	}
	if err != nil {
		return "", nil, fmt.Errorf("listen for %s:%d: %w", service, port, err)
	}
	f := &forward{App: app, Target: fmt.Sprintf("%s:%d", service, port), place: client.Place{Service: service}, port: port}
	address = "localhost:" + strconv.Itoa(l.Addr().(*net.TCPAddr).Port)
	return address, func() {
		defer context.AfterFunc(ctx, func() { l.Close() })()
		s.serveForward(ctx, rack, f, l)
	}, nil
}

// checkPlace returns an error if the app has no service, resource or process with this name.
func checkPlace(ctx context.Context, rack *client.Client, app api.AppName, at client.Place) error {
	services, err := rack.Services(ctx, app)
	if err != nil {
		return err
	}
	var names []string
	for _, one := range services {
		if one.Name == at.Service {
			return nil
		}
		names = append(names, string(one.Name))
	}
	resources, _ := rack.Resources(ctx, app) // the call below reports errors
	if slices.ContainsFunc(resources, func(r api.ResourceInfo) bool {
		return r.Service != "" && r.Service == at.Service
	}) {
		return nil
	}
	if _, err := rack.Process(ctx, app, at.Process); api.CodeOf(err) == api.CodeNotFound {
		return api.NotFoundSee("service or process", string(at.Service), names, "slipway ps -a "+string(app))
	} else if err != nil {
		return err
	}
	return nil
}

func (s CLI) showForwards(all []*forward) error {
	for _, f := range all {
		s.Say("Forwarding %s to %s", f.Listen, f.Target)
	}
	return nil
}

// serveForward accepts connections until the listener is closed, and then waits for the open ones. These are closed
// when ctx ends.
func (s CLI) serveForward(ctx context.Context, rack *client.Client, f *forward, l net.Listener) {
	carry := func(ctx context.Context, in io.Reader, out io.Writer) error {
		return rack.Proxy(ctx, f.App, f.place, f.port, in, out)
	}
	if f.tls {
		carry = withTLS(carry)
	}
	var open sync.WaitGroup
	defer open.Wait()
	for {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		open.Go(func() {
			defer conn.Close()
			defer context.AfterFunc(ctx, func() { conn.Close() })()
			if err := carry(ctx, conn, conn); err != nil && ctx.Err() == nil && !errors.Is(err, net.ErrClosed) {
				fmt.Fprintf(s.Err, "%s: %s\n", f.Target, shell.OneLine(err.Error()))
			}
		})
	}
}

// parseForward parses "[local:]name[.app]:port".
func parseForward(arg string) (*forward, error) {
	parts := strings.Split(arg, ":")
	if len(parts) < 2 || len(parts) > 3 {
		return nil, shell.Usage("%q is not of the form [LOCAL:]PROCESS|SERVICE[.APP]:PORT", arg)
	}
	target, err := parsePort(parts[len(parts)-1], 1)
	if err != nil {
		return nil, err
	}
	f := &forward{Target: arg, port: target, local: target}
	name := parts[0]
	if len(parts) == 3 {
		if f.local, err = parsePort(parts[0], 0); err != nil {
			return nil, err
		}
		name, f.Target = parts[1], parts[1]+":"+parts[2]
	}
	// An internal host name has more parts after the app: web.shop.rack.local.
	name, app, _ := strings.Cut(name, ".")
	app, _, _ = strings.Cut(app, ".")
	if app != "" {
		if err := api.CheckName("app", app); err != nil {
			return nil, shell.Usage("%w", err)
		}
	}
	if name == "" {
		return nil, shell.Usage("%q names no process and no service", arg)
	}
	f.App, f.place = api.AppName(app), client.Place{Process: api.ProcessID(name), Service: api.ServiceName(name)}
	return f, nil
}

func parsePort(text string, least uint64) (uint16, error) {
	n, err := strconv.ParseUint(text, 10, 16)
	if err != nil || n < least {
		return 0, shell.Usage("port %q is not one of %d to 65535", text, least)
	}
	return uint16(n), nil
}
