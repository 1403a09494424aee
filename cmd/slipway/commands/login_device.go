package commands

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"runtime"
	"strings"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

// devicePoll is how often the CLI asks whether its login was approved.
const devicePoll = time.Second

// askToken returns the token for a login: from the rack's provider if it has one and somebody is there to open a
// browser, and otherwise from standard input.
func (s CLI) askToken(ctx context.Context, target client.Context, browser bool) (string, error) {
	if !browser && shell.Terminal(s.In) == nil {
		return s.ReadSecret(ctx, "Token: ")
	}
	rack, err := client.Dial(ctx, target)
	if err != nil {
		return "", err
	}
	defer rack.Close()
	host, _ := os.Hostname() // the page then says less
	d, err := rack.BeginDeviceLogin(ctx, cmp.Or(s.Env["USER"], s.Env["USERNAME"], "somebody")+"@"+host)
	switch {
	case err == nil:
		return d.Secret, s.awaitApproval(ctx, rack, d)
	case browser:
		return "", err
	}
	return s.ReadSecret(ctx, "Token: ") // the rack has no provider; the login reports other errors
}

// awaitApproval shows the link of a device login, and waits until a person has answered.
func (s CLI) awaitApproval(ctx context.Context, rack *client.Client, d api.DeviceLogin) error {
	fmt.Fprintf(s.Err, "Open this link in a browser within ten minutes, and check that it shows the code %s:\n%s\n",
		shell.OneLine(d.Code), shell.OneLine(d.URL))
	if browserCommand(runtime.GOOS, s.Env) != nil && strings.HasPrefix(d.URL, "https://") {
		if err := s.browse(ctx, d.URL); err != nil {
			fmt.Fprintf(s.Err, "NOTE: %s\n", shell.OneLine(err.Error()))
		}
	}
	tick := time.NewTicker(devicePoll)
	defer tick.Stop()
	return s.Retry(ctx, true, func(heard func()) error {
		for {
			if now, err := rack.DeviceLogin(ctx, d.Request); err != nil || now.Approved {
				return err
			}
			heard()
			select {
			case <-ctx.Done():
				return ctx.Err()
			case <-tick.C:
			}
		}
	})
}

// endLogin ends the login of a person at the rack, and says whether it has.
func (s CLI) endLogin(ctx context.Context, target client.Context) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	rack, err := client.Dial(ctx, target)
	if err == nil {
		defer rack.Close()
		err = rack.SignOut(ctx)
	}
	if err != nil && api.CodeOf(err) != api.CodeDenied {
		fmt.Fprintf(s.Err, "WARNING: the login may still be valid: %s; an admin ends it with: slipway rack tokens remove %s\n",
			shell.OneLine(err.Error()), shell.OneLine(target.Person))
		return
	}
	s.Say("The login has ended.")
}
