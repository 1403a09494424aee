package client

import (
	"cmp"
	"context"
	"fmt"
	"io"

	"slipway/api"
	"slipway/api/managed"
	"slipway/internal/engines"
)

// Copied is the result of CopyData.
type Copied struct {
	Size api.Bytes // of the dump
	Undo string    // as in api.Operation
}

// CopyData streams the export of a resource into the import of another one of the same app. If the export or the import
// fails, the other resource keeps its data, or the error says how to restore that.
func (c *Client) CopyData(ctx context.Context, app api.AppName, from, to api.ResourceName) (Copied, error) {
	source, err := c.Resource(ctx, app, from)
	if err != nil {
		return Copied{}, err
	}
	target, err := c.Resource(ctx, app, to)
	if err != nil {
		return Copied{}, err
	}
	switch is, other := dataOf(source.Type), dataOf(target.Type); {
	case source.Name == target.Name:
		return Copied{}, api.Errorf(api.CodeInvalid, "resource %s cannot be copied to itself; name another one", from)
	case is != other:
		return Copied{}, api.Errorf(api.CodeInvalid,
			"resource %s is a %s, and cannot take the data of %s, which is a %s; copy to another %s",
			to, target.Type, from, source.Type, is)
	}
	err = cmp.Or(speaks(app, source, "export", source.Export), speaks(app, target, "import", target.Import))
	if err != nil {
		return Copied{}, err
	}

	dump, w := io.Pipe()
	exporting, stop := context.WithCancel(ctx)
	defer stop()
	size, exported := &counter{to: w}, make(chan error, 1)
	go func() {
		err := c.converse(exporting, app, source, "export", source.Export, Streams{Out: size})
		exported <- err
		w.CloseWithError(err) // without an error, this is the end of the dump
	}()
	undo, err := c.addDump(ctx, app, to, dump)
	select {
	case lost := <-exported:
		// An export that fails ends the import, so its error is the cause.
		if lost != nil {
			err = fmt.Errorf("%w; nothing was imported into %s", lost, to)
		}
	default: // the import has ended before the export
		stop()
		dump.Close()
		err = cmp.Or(err, <-exported)
	}
	return Copied{size.n, undo}, err
}

// dataOf returns the type whose data a resource has: postgres for rds-postgres. MySQL and MariaDB read each other's
// dumps, unless these use what only one of them knows; then the import fails.
func dataOf(kind string) string {
	if k, held := managed.KindOf(kind, ""); held {
		kind = cmp.Or(k.Plain, kind)
	}
	return cmp.Or(engines.Of(kind).Family, kind)
}

// counter counts what is written.
type counter struct {
	to io.Writer
	n  api.Bytes
}

// Write implements io.Writer.
func (c *counter) Write(b []byte) (int, error) {
	n, err := c.to.Write(b)
	c.n += api.Bytes(n)
	return n, err
}
