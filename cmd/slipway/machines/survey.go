package machines

import (
	"cmp"
	"context"
	"errors"
	"net"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"

	"slipway/cmd/slipway/shell"
)

// knockMax is how long this computer waits for a port.
const knockMax = 4 * time.Second

// knock reports whether a machine answers at a port: with a connection, or because nothing listens there yet.
func knock(ctx context.Context, addr string) (answers, open bool) {
	conn, err := (&net.Dialer{Timeout: knockMax}).DialContext(ctx, "tcp", addr)
	if err == nil {
		conn.Close()
		return true, true
	}
	const refusedOnWindows = syscall.Errno(10061)
	return errors.Is(err, syscall.ECONNREFUSED) || runtime.GOOS == "windows" && errors.Is(err, refusedOnWindows), false
}

// faceOutside lets new servers answer also at the address that ssh has reached, if this computer has no way to their
// address in the rack.
func faceOutside(ctx context.Context, all []newcomer) {
	_ = each(len(all), func(i int) error { // none fails
		n := &all[i]
		if n.serves && n.server.ID == "" && n.reached.IsGlobalUnicast() && n.reached != n.addr {
			_, open := knock(ctx, net.JoinHostPort(n.addr.String(), "22"))
			n.outside = !open
		}
		n.outside = n.outside || n.server.flag("client-address") != ""
		return nil
	})
}

// newcomers are the machines of an installation, and how they come in.
type newcomers struct {
	Joining
	all []newcomer
	// version is that of the rack; "" if it is new. first means that the first machine creates the rack.
	version string
	first   bool
	api     string // what the user has named for the first server; "" for nothing
}

// dirOf returns the new directory for the data of a machine; "" for none. Those of a member stay where they are.
func (in newcomers) dirOf(f *facts) string {
	if f.member() {
		return ""
	}
	return in.Dir
}

// approve chooses the packages, makes the plan, and shows it. It changes no machine. goOn is false for a dry run.
func (o *Operator) approve(ctx context.Context, in newcomers) (parcels []parcel, goOn bool, err error) {
	var bare []*facts
	for _, n := range in.all {
		if n.bare() {
			bare = append(bare, n.facts)
		}
	}
	if parcels, err = o.parcelsOfRack(ctx, bare, in.version); err != nil {
		return nil, false, err
	}
	plan := Plan{Machines: make([]Planned, len(in.all)), Encrypted: in.Encrypt != "off"}
	if o.rack != nil {
		e, err := o.rack.Encryption(ctx)
		if err != nil {
			return nil, false, err
		}
		plan.Encrypted = in.Encrypt == "on" || e.On
	}
	err = o.step("Making a plan", func() error {
		return each(len(in.all), func(i int) (err error) {
			plan.Machines[i], err = o.planOne(ctx, in, i, parcels)
			return err
		})
	})
	if err != nil {
		return nil, false, err
	}
	if refusal := plan.check(in.first, in.Accept); refusal != nil {
		o.Say("%s", plan)
		return nil, false, refusal
	}
	goOn, err = in.Approve(plan)
	return parcels, goOn, err
}

func (o *Operator) planOne(ctx context.Context, in newcomers, i int, parcels []parcel) (Planned, error) {
	n := in.all[i]
	m := Planned{Host: n.host, Addr: n.addr.String(), Public: public(n.addr), Server: n.serves,
		Dir: cmp.Or(in.dirOf(n.facts), n.dir, "/var/lib/slipway")}
	if n.outside {
		m.ClientAddr = n.reached.String()
	}
	if n.serves && (in.api == "" || i == 0) && (in.first || n.outside) {
		m.API = o.wayTo(ctx, n, in.api)
	}
	at := slices.IndexFunc(parcels, func(p parcel) bool { return p.to == n.facts })
	if at < 0 {
		return m, nil
	}
	m.Package = shell.OneLine(filepath.Base(parcels[at].path))
	control := readControl(parcels[at].path)
	if control == "" { // a tar file; or no package at all, which the next step says
		return m, nil
	}
	a, err := o.ssh.run(ctx, n.host, planScript, strings.NewReader(control))
	m.Adds, m.Upgrades, m.Removes = a["add"], a["upgrade"], a["remove"]
	return m, err
}

// wayTo returns the first address at which this computer gets an answer from the port of a server; "" for none.
func (o *Operator) wayTo(ctx context.Context, n newcomer, named string) string {
	ways, _ := o.ways(ctx, []newcomer{n}, named) // ssh has read its configuration before
	for _, way := range ways {
		if answers, _ := knock(ctx, way[0]); answers {
			return way[0]
		}
	}
	return ""
}
