package machines

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

// Options are the flags that the commands share.
type Options struct {
	SSHConfig string        // a file for ssh -F
	Package   string        // a file or a directory; "" to look beside this program
	Timeout   time.Duration // of each wait for the rack or a machine
}

// Operator works on machines for the user of a shell.
type Operator struct {
	*shell.Shell
	options Options
	ssh     *ssh
	rack    *client.Client
	checks  string          // flags for slipwayd check that describe the rack
	accept  []string        // the checks that may fail
	warned  map[string]bool // the checks whose warning was printed
	fetched string          // a directory with packages from the rack; "" for none
}

// With calls do with an operator, and ends its connections afterwards.
func With(s *shell.Shell, options Options, do func(*Operator) error) error {
	if options.Timeout <= 0 {
		return shell.Usage("--timeout must be above 0, such as 10m")
	}
	remote, err := newSSH(options.SSHConfig, s.Environ())
	if err != nil {
		return err
	}
	defer remote.close()
	o := &Operator{Shell: s, options: options, ssh: remote}
	defer func() { _ = os.RemoveAll(o.fetched) }() // nothing depends on it
	return do(o)
}

const (
	together = 8                      // how many machines get work at once
	askEvery = 500 * time.Millisecond // between two looks at something that is awaited
	askMax   = 45 * time.Second       // for one look; a machine that goes down may never answer
)

// each calls do for the numbers below n, several at once, and returns all errors.
func each(n int, do func(i int) error) error {
	errs := make([]error, n)
	var group errgroup.Group
	group.SetLimit(together)
	for i := range n {
		group.Go(func() error { errs[i] = do(i); return nil })
	}
	return errors.Join(append(errs, group.Wait())...)
}

// lateError says what was still missing when the time was up.
type lateError struct {
	after   time.Duration
	missing string
}

func (e *lateError) Error() string { return fmt.Sprintf("after %s, %s", e.after, e.missing) }

// await calls look until nothing is missing. A rack or a machine that does not answer counts as missing. When the time
// is up, it returns a lateError.
func (o *Operator) await(ctx context.Context, look func(context.Context) (missing string, err error)) error {
	for end := time.Now().Add(o.options.Timeout); ; {
		limited, cancel := context.WithTimeout(ctx, askMax)
		missing, err := look(limited)
		if code := api.CodeOf(err); err != nil && limited.Err() != nil {
			missing, err = "there is no answer", nil
		} else if code == api.CodeUnavailable || code == api.CodeNotLeader {
			missing, _, _ = strings.Cut(err.Error(), "; ") // without its advice
			err = nil
		}
		cancel()
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case err != nil || missing == "":
			return err
		case time.Now().After(end):
			return &lateError{o.options.Timeout, missing}
		}
		if err := sleep(ctx, askEvery); err != nil {
			return err
		}
	}
}

// ask repeats a call while the rack does not answer, as when its leader has just stopped.
func (o *Operator) ask(ctx context.Context, call func(context.Context) error) error {
	return o.await(ctx, func(ctx context.Context) (string, error) { return "", call(ctx) })
}

// late adds the subject and the next step to the error of a wait whose time is up.
func late(err error, what, next string) error {
	if _, ok := errors.AsType[*lateError](err); ok {
		return fmt.Errorf("%s: %w; %s", what, err, next)
	}
	return err
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}

// step is Step for work that has nothing to report.
func (o *Operator) step(what string, do func() error) error {
	return o.Step(shell.OneLine(what), func() (string, error) { return "", do() })
}

// outside stands for the internet when a machine is asked for its route. Nothing is sent there (RFC 5737).
const outside = "192.0.2.1"

// probe gets the facts of a machine. toward is an address of the rack, if one is known.
func (o *Operator) probe(ctx context.Context, host Host, toward netip.Addr) (facts, error) {
	target := outside
	if toward.IsValid() {
		target = toward.String()
	}
	began := o.Now()
	a, err := o.ssh.run(ctx, host, probeScript.with("toward", target), nil)
	if err == nil && a.text("system") == "" {
		err = api.Errorf(api.CodeDenied, "%s does not run commands; check that this prints Linux: ssh %s uname", host, host)
	}
	return parseFacts(host, a, began, o.Now()), err
}

// journal adds the last lines of the services of a machine to an error, unless that is one of the connection.
func (o *Operator) journal(ctx context.Context, host Host, cause error) error {
	if cause == nil || api.CodeOf(cause) == api.CodeUnavailable {
		return cause
	}
	a, err := o.ssh.run(ctx, host, journalScript, nil)
	if err != nil || len(a["line"]) == 0 {
		return cause
	}
	return fmt.Errorf("%w\nThe last lines of its services:\n%s", cause, a.text("line"))
}

// parcel is the package for one machine.
type parcel struct {
	pack
	to *facts
}

// parcels chooses and checks the package for each machine.
func (o *Operator) parcels(machines []*facts) (all []parcel, err error) {
	paths, err := findPackages(o.options.Package)
	if err != nil {
		return nil, err
	}
	read := map[string]pack{}
	for _, f := range machines {
		path, err := choosePackage(paths, f)
		if err != nil {
			return nil, err
		}
		if _, ok := read[path]; !ok {
			if read[path], err = readPackage(path); err != nil {
				return nil, err
			}
			if !read[path].listed {
				o.Say("NOTE: there is no %s next to %s, so its checksum was not verified", sumsFile, shell.OneLine(path))
			}
		}
		all = append(all, parcel{read[path], f})
	}
	return all, nil
}

// deliver sends the packages that the machines lack, and returns the version of the daemon in them.
func (o *Operator) deliver(ctx context.Context, all []parcel) (version string, err error) {
	versions, to := make([]string, len(all)), shell.Count(len(all), "machine")
	if len(all) == 1 {
		to = string(all[0].to.host)
	}
	err = o.Step("Sending the package to "+to, func() (string, error) {
		err := each(len(all), func(i int) error {
			p := all[i]
			err := o.send(ctx, p)
			alike := func(q parcel) bool { return q.sum == p.sum && q.to.arch == p.to.arch }
			if err != nil || slices.IndexFunc(all, alike) < i {
				return err
			}
			a, err := o.ssh.run(ctx, p.to.host, versionScript.with("name", p.remoteName()), nil)
			versions[i] = a.text("version")
			return err
		})
		for _, v := range versions {
			if version = cmp.Or(version, v); err == nil && v != "" && v != version {
				err = mixed(version, v)
			}
		}
		return "version " + shell.OneLine(version), err
	})
	return version, err
}

func mixed(a, b string) error {
	return api.Errorf(api.CodeInvalid, "one package has version %s, and another %s; use the packages of one release", a, b)
}

func (o *Operator) send(ctx context.Context, p parcel) error {
	if slices.Contains(p.to.cached, p.remoteName()) {
		return nil
	}
	file, err := os.Open(p.path)
	if err != nil {
		return fmt.Errorf("read the package: %w", err)
	}
	defer file.Close()
	if _, err = o.ssh.run(ctx, p.to.host, sendScript.with("name", p.remoteName()).with("sum", p.sum), file); err == nil {
		p.to.cached = append(p.to.cached, p.remoteName())
	}
	return err
}

// change changes a node.
func (o *Operator) change(ctx context.Context, node api.NodeID, ch client.NodeChange) error {
	return o.ask(ctx, func(ctx context.Context) error {
		_, err := o.rack.UpdateNode(ctx, string(node), ch)
		return err
	})
}

// connect connects to the rack that the user has chosen. It fails before any machine is touched if the user may not
// change the rack.
func (o *Operator) connect(ctx context.Context) (err error) {
	if o.rack, err = o.Connect(ctx); err != nil {
		return err
	}
	// Only admins may list tokens.
	if _, err = o.rack.Tokens(ctx); api.CodeOf(err) == api.CodeDenied {
		return api.Errorf(api.CodeDenied, "only admins may work on machines: %w", err)
	}
	return err
}

// members returns the machines of the rack as they are now.
func (o *Operator) members(ctx context.Context) (fleet, error) {
	u, err := o.rack.PlanUpgrade(ctx)
	return group(u.Servers, u.Nodes), err
}
