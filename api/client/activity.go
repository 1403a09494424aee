package client

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"time"

	"slipway/api"
	"slipway/internal/engines"
	"slipway/internal/engines/engine"
)

// Activity returns what the process of a resource does now. To ask a standby, put its process into r. The caller must
// be allowed to run commands there.
func (c *Client) Activity(ctx context.Context, app api.AppName, r api.ResourceInfo) (api.Activity, error) {
	var said bytes.Buffer
	if err := c.converse(ctx, app, r, "list of sessions", r.Activity, Streams{Out: &said}); err != nil {
		return api.Activity{}, err
	}
	a, names := api.ParseActivity(said.String()), map[string]string{"127.0.0.1": "local", "localhost": "local"}
	for _, user := range append([]api.AppName{app}, r.Apps...) {
		processes, err := c.Processes(ctx, ProcessFilter{App: user})
		if err != nil {
			return a, err
		}
		for _, p := range processes {
			names[p.Addr] = strings.TrimPrefix(fmt.Sprintf("%s/%s %s", p.App, p.Service, p.ID), string(app)+"/")
			if r.PoolSize > 0 && p.App == app && p.Service == r.Service.Pooler() && p.Ready {
				a.Poolers = append(a.Poolers, poolerUsage(&p, r.PoolSize, a.Sessions))
			}
		}
	}
	for i, s := range a.Sessions {
		if name, known := names[s.Addr]; known && s.Addr != "" {
			a.Sessions[i].Client = name
		}
	}
	return a, nil
}

// poolerUsage counts the sessions that come from a copy of a pooler.
func poolerUsage(p *api.ProcessInfo, size int, sessions []api.DatabaseSession) api.PoolerUsage {
	u := api.PoolerUsage{Process: p.ID, Max: size}
	for _, s := range sessions {
		if s.Addr != p.Addr {
			continue
		}
		u.Open++
		if !s.Idle() {
			u.Busy++
		}
	}
	return u
}

// addInnerLimits adds the limit of a pooler or of Redis, which only the database's own statistics show.
func (c *Client) addInnerLimits(ctx context.Context, app api.AppName, r api.ResourceInfo, u *api.ResourceUsage) error {
	if len(r.Activity) == 0 || r.PoolSize == 0 && !engines.Of(r.Type).FillsUp {
		return nil
	}
	a, err := c.Activity(ctx, app, r)
	u.Poolers = a.Poolers
	u.DataMemory = a.DataMemory
	return err
}

// EndSession ends a session of Activity. The database rolls its transaction back.
func (c *Client) EndSession(ctx context.Context, app api.AppName, r api.ResourceInfo, id uint64) error {
	return c.converse(ctx, app, r, "end of a session", r.End, Streams{In: strings.NewReader(fmt.Sprintln(id))})
}

// SwitchLosses returns what a database would lose if a standby took over now, one sentence each.
func (c *Client) SwitchLosses(ctx context.Context, app api.AppName, r api.ResourceInfo) ([]string, error) {
	if r.Process == "" || len(r.Losses) == 0 {
		return nil, nil
	}
	return c.listLosses(ctx, app, r, r.Losses)
}

// DataChange is a way in which a database gets other data files.
type DataChange string

// The changes that DataLosses knows.
const (
	RestoreToPoint  = DataChange(engine.ToPoint)
	RestoreOfBackup = DataChange(engine.ToBackup)
	ReplacingImport = DataChange(engine.ToImport)
	MajorUpgrade    = DataChange(engine.ToVersion)
)

// lossesMax limits the wait for a database that is about to be replaced. It may be broken.
const lossesMax = 10 * time.Second

// DataLosses returns what a database would leave behind in a change, besides the data that this replaces, one sentence
// each. A database that does not answer gets a sentence that says so, because the change may be its repair.
func (c *Client) DataLosses(ctx context.Context, app api.AppName, name api.ResourceName, change DataChange) []string {
	ctx, cancel := context.WithTimeout(ctx, lossesMax)
	defer cancel()
	r, err := c.Resource(ctx, app, name)
	script := engines.Of(r.Type).Tools().LossesOf(engine.Change(change))
	if err != nil || r.Process == "" || r.AWS != "" || script == "" { // the change itself reports what is wrong
		return nil
	}
	losses, err := c.listLosses(ctx, app, r, []string{"sh", "-c", script})
	if err != nil {
		return []string{"the database does not answer, so it is not known which settings and replication slots are lost"}
	}
	return losses
}

func (c *Client) listLosses(
	ctx context.Context, app api.AppName, r api.ResourceInfo, command []string,
) ([]string, error) {
	var said bytes.Buffer
	err := c.converse(ctx, app, r, "list of losses", command, Streams{Out: &said})
	return strings.FieldsFunc(said.String(), func(r rune) bool { return r == '\n' }), err
}
