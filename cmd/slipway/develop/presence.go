package develop

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/commands"
)

// leaveMax limits the wait for the end of the app.
const leaveMax = time.Minute

// presence tells the rack that somebody works on the app. When it ends, the app returns to what it was.
type presence struct {
	app  api.AppName
	args []string // for each build
	end  chan struct{}
	stop context.CancelFunc

	ended chan struct{}
	err   error // why it ended; set before ended is closed
}

// enter creates the app if necessary, and tells the rack that somebody works on it.
func (s CLI) enter(ctx context.Context, rack *client.Client, app api.AppName, f startFlags) (*presence, error) {
	before, err := rack.App(ctx, app)
	created := api.CodeOf(err) == api.CodeNotFound
	if err == nil {
		err = s.confirm(ctx, rack, before, f.yes)
	}
	if err != nil && !created {
		return nil, err
	}
	if err := commands.New(s.Shell).EnsureApp(ctx, rack, app); err != nil {
		return nil, err
	}
	lasting, stop := context.WithCancel(context.WithoutCancel(ctx)) // it outlives Ctrl-C
	p := &presence{app: app, end: make(chan struct{}), stop: stop, ended: make(chan struct{})}
	entered := make(chan struct{})
	o := client.DevelopOptions{Created: created, SyncsRuns: !f.noSync}
	go func() {
		defer close(p.ended)
		p.err = s.stay(lasting, rack, p, o, sync.OnceFunc(func() { close(entered) }))
	}()
	select {
	case <-entered:
		return p, nil
	case <-p.ended:
		stop()
		return nil, p.err
	case <-ctx.Done():
		return nil, errors.Join(ctx.Err(), s.leave(p))
	}
}

// stay keeps the session with the rack open. If the connection was lost for so long that the rack has ended the app, it
// returns an error.
func (s CLI) stay(
	ctx context.Context, rack *client.Client, p *presence, o client.DevelopOptions, entered func(),
) error {
	known := false
	for {
		err := s.Retry(ctx, known, func(heard func()) error {
			return rack.DevelopWith(ctx, p.app, o, p.end, func(args map[string]string) error {
				heard()
				var list []string
				for name, value := range args {
					list = append(list, name+"="+value)
				}
				slices.Sort(list)
				if known && !slices.Equal(list, p.args) {
					return errAway
				}
				if !known {
					known, p.args = true, list
				}
				entered()
				return nil
			})
		})
		if known && api.CodeOf(err) == api.CodeNotFound {
			return errAway
		}
		if !known || api.CodeOf(err) != api.CodeUnavailable || ctx.Err() != nil {
			return err
		}
	}
}

// errAway is the reason for the end if the rack did not wait any longer.
var errAway = errors.New("the connection was lost, and the rack has ended the app meanwhile; run slipway start again")

// leave returns the app to what it was.
func (s CLI) leave(p *presence) error {
	defer p.stop()
	select {
	case <-p.ended: // the caller knows why
		return nil
	default:
	}
	close(p.end)
	fmt.Fprintf(s.Progress(), "Ending %s... ", p.app)
	var err error
	select {
	case <-p.ended:
		err = p.err
	case <-time.After(leaveMax):
		err = api.Errorf(api.CodeUnavailable, "the rack has not finished after %s", leaveMax)
	}
	if err != nil {
		fmt.Fprintln(s.Progress(), "FAILED")
		fmt.Fprintf(s.Err, "%s; if nobody comes back, the rack ends %s by itself\n", err, p.app)
		return err
	}
	fmt.Fprintln(s.Progress(), "OK")
	return nil
}
