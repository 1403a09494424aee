package client

import (
	"cmp"
	"context"
	"io"

	"slipway/api"
	"slipway/api/pb"
)

// Deploy is what Client.Deploy deploys: an archive or a template.
type Deploy struct {
	// Archive is a zip or a tar with the source, which may be compressed. File is its manifest or Compose file, if that
	// does not have a standard name.
	Archive     io.Reader
	File        string
	Description string
	// Port is the port of a source without a manifest; nil lets the rack detect it.
	Port *int32
	// Template is installed instead of an archive. With Updates, the rack checks for new images every night.
	Template string
	Updates  bool
	// Env has variables to set first.
	Env map[string]string
	// RequestID makes it safe to send the same request again; "" is a new one.
	RequestID string
}

// Deploy lets the rack read a source, build it and deploy it. It creates the app if that does not exist, and returns
// when the build has been created.
func (c *Client) Deploy(ctx context.Context, app api.AppName, d Deploy) (api.DeployStarted, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := c.rpc.Deploy(ctx)
	if err != nil {
		return api.DeployStarted{}, pb.FromError(err)
	}
	r := &pb.DeployRequest{
		App: string(app), File: d.File, Description: d.Description, Port: d.Port, Template: d.Template, Updates: d.Updates,
		RequestId: cmp.Or(d.RequestID, requestID()),
	}
	for name, value := range d.Env {
		r.Env = append(r.Env, name+"="+value)
	}
	if err := stream.Send(r); err == nil && d.Archive != nil {
		err = sendChunks(d.Archive, func(chunk []byte) error { return stream.Send(&pb.DeployRequest{Chunk: chunk}) })
		if err != nil {
			return api.DeployStarted{}, wrap("read the archive", err)
		}
	}
	return one[api.DeployStarted](stream.CloseAndRecv()) // after a failed Send, this returns the reason
}
