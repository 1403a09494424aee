package client

import (
	"bytes"
	"context"
	"fmt"
	"strings"

	"slipway/api"
)

// Usage measures what a resource uses now; nil if it does not run. The number of connections is only available to
// callers who may run commands in its process.
func (c *Client) Usage(ctx context.Context, app api.AppName, r api.ResourceInfo) (*api.ResourceUsage, error) {
	if r.Process == "" {
		return nil, nil
	}
	u := &api.ResourceUsage{}
	processes, err := c.Processes(ctx, ProcessFilter{App: app, Service: r.Service})
	if err != nil {
		return nil, err
	}
	for _, p := range processes {
		if p.ID == r.Process && p.Asked != nil {
			u.MemoryMax, u.DiskReserved = p.Asked.Memory, p.Asked.Disk
			if p.Used != nil {
				u.Memory = p.Used.Memory
			}
		}
	}
	volumes, err := c.Volumes(ctx, app)
	if err != nil {
		return nil, err
	}
	for _, v := range volumes {
		if v.Service == r.Service {
			u.Disk, u.DiskLimit = u.Disk+v.Size, v.Limit
			u.Problem = v.Problem
		}
	}
	if len(r.Connections) == 0 {
		return u, nil
	}
	var said bytes.Buffer
	err = c.converse(ctx, app, r, "count of connections", r.Connections, Streams{Out: &said})
	if err == nil {
		_, err = fmt.Sscan(said.String(), &u.Connections, &u.ConnectionsMax)
	}
	if err == nil {
		err = c.addInnerLimits(ctx, app, r, u)
	}
	switch {
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case err != nil && api.CodeOf(err) != api.CodeDenied: // such as a database without a free connection
		u.Problem = strings.TrimPrefix(u.Problem+"; "+err.Error(), "; ")
	}
	return u, nil
}
