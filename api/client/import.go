package client

import (
	"context"
	"fmt"
	"io"

	"slipway/api"
	"slipway/api/pb"
)

// Import adds a dump to the data of a resource, and waits for the result.
func (c *Client) Import(ctx context.Context, app api.AppName, name api.ResourceName, from io.Reader) error {
	_, err := c.addDump(ctx, app, name, from)
	return err
}

// addDump is Import, and also returns the command that undoes it; "" for a database at AWS.
func (c *Client) addDump(ctx context.Context, app api.AppName, name api.ResourceName, from io.Reader) (string, error) {
	op, err := c.BeginImport(ctx, app, name, api.ImportOptions{}, from)
	if err == nil && !op.Status.Ended() {
		if op, err = c.WaitOperation(ctx, op, Wait{}, nil); err != nil {
			err = fmt.Errorf("the result of the import is not known: %w; see: slipway apps operations watch %s", err, op.ID)
		}
	}
	if err != nil {
		return "", err
	}
	return op.Undo, op.Err()
}

// BeginImport uploads a dump, and returns the operation that imports it. Without Replace, the dump is loaded into the
// running database. The operation is then done already, has no ID, and says how to undo it.
func (c *Client) BeginImport(
	ctx context.Context, app api.AppName, name api.ResourceName, options api.ImportOptions, dump io.Reader,
) (api.Operation, error) {
	r, err := c.Resource(ctx, app, name)
	if err != nil {
		return api.Operation{}, err
	}
	switch {
	case r.Service != "" && r.AWS == "" && len(r.Import) > 0:
		return c.uploadDump(ctx, app, r.Service, options, dump)
	case !options.Replace || len(r.Import) == 0:
		err = c.converse(ctx, app, r, "import", r.Import, Streams{In: dump})
	default:
		err = api.Errorf(api.CodeInvalid, "resource %s is at AWS, and --replace works only in the rack; "+
			"drop its tables in `slipway resources console`, then import without the flag", r.Name)
	}
	if err != nil {
		return api.Operation{}, err
	}
	return api.Operation{Kind: api.OpImport, App: app, Object: string(r.Name), Status: api.OperationDone}, nil
}

// uploadDump reads the dump only after the rack has agreed to import it.
func (c *Client) uploadDump(
	ctx context.Context, app api.AppName, service api.ServiceName, options api.ImportOptions, dump io.Reader,
) (op api.Operation, err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stream, err := c.open(ctx,
		&pb.Open{Kind: "import", App: string(app), Service: string(service), Query: pb.Marshal(options), Stdin: true})
	if err != nil {
		return op, err
	}
	if _, err := stream.Recv(); err != nil {
		return op, pb.FromError(err)
	}
	go func() { // not cancelled if the dump blocks; see Streams
		if err := (&upstream{stream: stream}).input(dump); err != nil {
			cancel(err)
		}
	}()
	answer, err := stream.Recv()
	err = pb.FromError(err)
	switch code := api.CodeOf(err); {
	case err == nil:
		return pb.Unmarshal[api.Operation](answer.GetAnswer())
	case ctx.Err() != nil:
		return op, context.Cause(ctx)
	case code != api.CodeUnavailable && code != api.CodeNotLeader:
		return op, err
	case options.Replace:
		return op, fmt.Errorf("%w; to see whether the import has started, run: slipway apps operations --all -a %s", err, app)
	}
	return op, fmt.Errorf("%w; the result of the import is not known, so check the data before you try again", err)
}
