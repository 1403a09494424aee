package client

import (
	"bytes"
	"context"
	"fmt"
	"io"

	"slipway/api"
	"slipway/api/pb"
)

// Services lists the services of an app.
func (c *Client) Services(ctx context.Context, app api.AppName) ([]api.ServiceInfo, error) {
	return many[api.ServiceInfo](c.rpc.ListServices(ctx, &pb.AppRequest{App: string(app)}))
}

// Resources lists the backing services of an app.
func (c *Client) Resources(ctx context.Context, app api.AppName) ([]api.ResourceInfo, error) {
	return many[api.ResourceInfo](c.rpc.ListResources(ctx, &pb.AppRequest{App: string(app)}))
}

// Resource describes one backing service of an app.
func (c *Client) Resource(ctx context.Context, app api.AppName, name api.ResourceName) (api.ResourceInfo, error) {
	all, err := c.Resources(ctx, app)
	if err != nil {
		return api.ResourceInfo{}, err
	}
	var known []string
	for _, r := range all {
		if r.Name == name || r.Home() != r.Name.Service() && r.Home() == name.Service() { // or its first name
			return r, nil
		}
		known = append(known, string(r.Name))
	}
	return api.ResourceInfo{}, api.NotFoundSee("resource", string(name), known, "slipway resources -a "+string(app))
}

// DeleteResource deletes the data of a resource that is no longer in the manifest of the app.
func (c *Client) DeleteResource(ctx context.Context, app api.AppName, name api.ResourceName) error {
	return done(c.rpc.DeleteResource(ctx, &pb.ObjectRequest{App: string(app), Id: string(name), RequestId: requestID()}))
}

// DeleteWithoutSnapshot is DeleteResource for a database or cache at AWS that is to leave no final snapshot.
func (c *Client) DeleteWithoutSnapshot(ctx context.Context, app api.AppName, name api.ResourceName) error {
	return done(c.rpc.DeleteResource(ctx,
		&pb.ObjectRequest{App: string(app), Id: string(name), RequestId: requestID(), NoSnapshot: true}))
}

// Export writes all data of a resource. If it returns an error, the data written so far are incomplete.
func (c *Client) Export(ctx context.Context, app api.AppName, name api.ResourceName, to io.Writer) error {
	r, err := c.Resource(ctx, app, name)
	if err != nil {
		return err
	}
	return c.converse(ctx, app, r, "export", r.Export, Streams{Out: to})
}

// speaks returns an error if a resource has no such command, or does not run.
func speaks(app api.AppName, r api.ResourceInfo, what string, command []string) error {
	switch {
	case r.Process == "" && (r.AWS == "" || r.Status != "running" && r.Status != "detached"):
		return api.Errorf(api.CodeUnavailable, "resource %s is %s; see: slipway resources -a %s", r.Name, r.Status, app)
	case len(command) == 0:
		return api.Errorf(api.CodeInvalid, "resource %s is a %s, which has no %s", r.Name, r.Type, what)
	}
	return nil
}

// converse runs a command in the process of a resource, or for one at AWS in one that the rack starts.
func (c *Client) converse(
	ctx context.Context, app api.AppName, r api.ResourceInfo, what string, command []string, s Streams,
) error {
	if err := speaks(app, r, what, command); err != nil {
		return err
	}
	var said bytes.Buffer
	s.Err = &said
	code, err := c.Exec(ctx, app, Exec{Process: r.Process, Service: r.Client, Command: command}, s)
	if err == nil && code != 0 {
		blame := api.CodeInternal
		if s.In != nil {
			blame = api.CodeInvalid // because of its input
		}
		why := string(bytes.TrimSpace(said.Bytes()[max(0, said.Len()-saidMax):]))
		if why == "" {
			why = fmt.Sprintf("it gave no reason; see: slipway resources info %s -a %s", r.Name, app)
		}
		err = api.Errorf(blame, "%s of resource %s ended with code %d: %s", what, r.Name, code, why)
	}
	return err
}

// saidMax is how much of a command's error output an error contains, in bytes.
const saidMax = 2 << 10

// Scale has the changes to a service's scale; nil parts change nothing.
type Scale struct {
	Count  *int
	CPU    *api.MilliCPU
	Memory *api.Bytes
	// Reset returns to the scale in the manifest.
	Reset bool
	// Min and Max are the limits of a service that is autoscaled. They end a count that was set before.
	Min, Max *int
	// ShareVolumes says whether several copies may write to the same volumes. The rack remembers it, even after Reset.
	ShareVolumes *bool
}

// copies converts a number of copies so that it cannot overflow. The rack rejects invalid ones.
func copies(n *int) *int32 {
	if n == nil {
		return nil
	}
	return new(int32(min(max(*n, -1), 1<<30)))
}

// Scale overrides the scale of a service until it is reset.
func (c *Client) Scale(
	ctx context.Context, app api.AppName, service api.ServiceName, s Scale,
) (api.ServiceInfo, error) {
	r := &pb.ScaleRequest{App: string(app), Service: string(service), Reset_: s.Reset, RequestId: requestID()}
	r.Count, r.Min, r.Max, r.ShareVolumes = copies(s.Count), copies(s.Min), copies(s.Max), s.ShareVolumes
	if s.CPU != nil {
		cpu := int64(*s.CPU)
		r.Cpu = &cpu
	}
	if s.Memory != nil {
		memory := int64(*s.Memory)
		r.Memory = &memory
	}
	return one[api.ServiceInfo](c.rpc.Scale(ctx, r))
}

// Restart replaces the processes of a service; "" restarts all services of the app.
func (c *Client) Restart(ctx context.Context, app api.AppName, service api.ServiceName) error {
	return done(c.rpc.Restart(ctx, &pb.ServiceRequest{App: string(app), Service: string(service), RequestId: requestID()}))
}
