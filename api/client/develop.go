package client

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"

	"slipway/api"
	"slipway/api/pb"
	"slipway/api/tree"
)

// Develop says that somebody works on an app, until end is closed or ctx ends. created says that the app was created
// for that. see gets the arguments for the builds of that time. When end is closed, the app returns to what it was
// before. If ctx ends or the connection breaks, the rack does that too, unless the client comes back within two
// minutes.
func (c *Client) Develop(
	ctx context.Context, app api.AppName, created bool, end <-chan struct{}, see func(args map[string]string) error,
) error {
	return c.DevelopWith(ctx, app, DevelopOptions{Created: created}, end, see)
}

// DevelopOptions describe a development session.
type DevelopOptions struct {
	// Created means that the app was created for the session.
	Created bool
	// SyncsRuns means that the caller syncs files into each one-off with ProcessInfo.AwaitsFiles, and then lets its
	// command start.
	SyncsRuns bool
}

// DevelopWith is Develop with options.
func (c *Client) DevelopWith(
	ctx context.Context, app api.AppName, o DevelopOptions, end <-chan struct{}, see func(args map[string]string) error,
) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	open := &pb.Open{Kind: "develop", App: string(app), Query: pb.Marshal(o.Created), Stdin: true}
	if o.SyncsRuns {
		open.Path = api.SyncGatePath
	}
	stream, err := c.open(ctx, open)
	if err != nil {
		return err
	}
	go func() {
		select {
		case <-end:
			_ = stream.Send(&pb.Frame{Kind: &pb.Frame_StdinClose{StdinClose: true}}) // Recv tells why it failed
		case <-ctx.Done():
		}
	}()
	for {
		f, err := stream.Recv()
		switch {
		case err != nil:
			return pb.FromError(err)
		case f.GetFailure() != nil:
			return failure(f)
		case f.GetExit() != nil:
			return nil
		}
		args, err := pb.Unmarshal[map[string]string](f.GetAnswer())
		if err != nil {
			return err
		}
		if err := see(args); err != nil {
			return err
		}
	}
}

// Sync brings changed files into a running process. The archive has the headers of package tree.
func (c *Client) Sync(ctx context.Context, app api.AppName, process api.ProcessID, archive io.Reader) error {
	_, err := c.session(ctx, &pb.Open{Kind: "sync", App: string(app), Process: string(process), Stdin: true},
		Streams{In: archive})
	return err
}

// Compare returns what a running process has at the paths of the entries.
func (c *Client) Compare(
	ctx context.Context, app api.AppName, process api.ProcessID, entries []tree.Entry,
) ([]tree.Entry, error) {
	var list, answer bytes.Buffer
	encoder := json.NewEncoder(&list)
	for _, e := range entries {
		if err := encoder.Encode(e); err != nil {
			return nil, err
		}
	}
	_, err := c.session(ctx, &pb.Open{Kind: "compare", App: string(app), Process: string(process), Stdin: true},
		Streams{In: &list, Out: &answer})
	if err != nil {
		return nil, err
	}
	there := make([]tree.Entry, 0, len(entries))
	for in := json.NewDecoder(&answer); ; {
		var e tree.Entry
		err := in.Decode(&e)
		if errors.Is(err, io.EOF) {
			return there, nil
		}
		if err != nil {
			return nil, wrap("read what the process has", err)
		}
		there = append(there, e)
	}
}
