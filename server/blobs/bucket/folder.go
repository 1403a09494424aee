package bucket

import (
	"context"
	"io"
)

// Folder is the part of a bucket whose names begin with a prefix.
type Folder struct {
	Client *Client
	Prefix string // ends with a slash
}

// Below returns a folder in this one.
func (f Folder) Below(name string) Folder { return Folder{f.Client, f.Prefix + name + "/"} }

// Put is Client.Put.
func (f Folder) Put(ctx context.Context, name string, r io.Reader, size int64) error {
	return f.Client.Put(ctx, f.Prefix+name, r, size)
}

// Get is Client.Get.
func (f Folder) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	return f.Client.Get(ctx, f.Prefix+name)
}

// List returns all files below the folder, sorted by name.
func (f Folder) List(ctx context.Context) ([]Object, error) { return f.Client.List(ctx, f.Prefix) }

// Remove is Client.Remove.
func (f Folder) Remove(ctx context.Context, name string) error {
	return f.Client.Remove(ctx, f.Prefix+name)
}
