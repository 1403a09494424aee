package containerd

import (
	"context"
	"errors"
	"fmt"
	"io"
	goruntime "runtime"
	"sync"

	"github.com/containerd/containerd/v2/client"
	"github.com/containerd/containerd/v2/core/content"
	"github.com/containerd/containerd/v2/core/diff"
	"github.com/containerd/containerd/v2/core/diff/apply"
	"github.com/containerd/containerd/v2/core/images"
	"github.com/containerd/containerd/v2/core/mount"
	"github.com/containerd/containerd/v2/core/remotes"
	"github.com/containerd/errdefs"
	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
	"golang.org/x/sys/unix"
	"google.golang.org/grpc"
)

// puller returns a client whose Pull, with skipLayers, unpacks the layers of an image here while they arrive. The
// daemon would first store each of them, sync it and read it again, and keep it though nothing needs it any more. The
// client shares the connection of the engine, so it must not be closed.
func (e *Engine) puller(from remotes.Fetcher) (*client.Client, error) {
	conn, ok := e.client.Conn().(*grpc.ClientConn)
	if !ok {
		return nil, errors.New("there is no connection to containerd")
	}
	return client.NewWithConn(conn, client.WithDefaultNamespace(e.cfg.Namespace), client.WithServices(
		client.WithContentStore(layerless{e.client.ContentStore()}),
		client.WithDiffService(streamer{e.client.DiffService(), from})))
}

// skipLayers keeps layers out of the content store.
func skipLayers(next images.Handler) images.Handler {
	return images.HandlerFunc(func(ctx context.Context, desc ocispec.Descriptor) ([]ocispec.Descriptor, error) {
		if images.IsLayerType(desc.MediaType) {
			return nil, nil
		}
		return next.Handle(ctx, desc)
	})
}

// layerless is a content store without layers.
type layerless struct{ content.Store }

// Update ignores the label that Pull gives to a layer that it has unpacked.
func (s layerless) Update(ctx context.Context, info content.Info, fields ...string) (content.Info, error) {
	if len(fields) == 1 && fields[0] == "labels.containerd.io/uncompressed" {
		return info, nil
	}
	return s.Store.Update(ctx, info, fields...)
}

// streamer unpacks layers from a registry.
type streamer struct {
	diff.Comparer
	from remotes.Fetcher
}

// Apply implements diff.Applier. If it fails, Pull removes the snapshot, so no container sees unverified files. If it
// succeeds, the files are on disk.
func (s streamer) Apply(
	ctx context.Context, layer ocispec.Descriptor, mounts []mount.Mount, opts ...diff.ApplyOpt,
) (unpacked ocispec.Descriptor, err error) {
	if layer.Digest.Validate() != nil || layer.Size <= 0 {
		return unpacked, fmt.Errorf("the digest or the size of the layer is wrong: %w", errdefs.ErrInvalidArgument)
	}
	body, err := s.from.Fetch(ctx, layer)
	if err != nil {
		return unpacked, err
	}
	defer body.Close()
	d := &download{layer: layer, body: body, sum: layer.Digest.Verifier()}
	write := func() (err error) {
		if w, ok := openLayer(mounts); ok {
			defer w.close()
			unpacked, err = w.apply(ctx, layer.MediaType, d)
			return err
		}
		unpacked, err = apply.NewFileSystemApplier(d).Apply(ctx, layer, mounts, opts...)
		return err
	}
	err = writeDurably(mounts, func() error { return withUmask(write) })
	// A broken transfer looks like a damaged archive, but another try can succeed. So its error comes first.
	if broken := d.finish(); broken != nil {
		return ocispec.Descriptor{}, broken
	}
	if _, ofDisk := errors.AsType[unix.Errno](err); ofDisk {
		err = errors.New(err.Error()) // an Errno is a net.Error, for which fetchError would blame the registry
	}
	return unpacked, err
}

// withUmask calls f with the usual umask, whatever this process has. It decides the mode of the directories that a
// layer implies but does not list.
func withUmask(f func() error) error {
	done := make(chan error)
	go func() {
		goruntime.LockOSThread() // never unlocked: the thread ends with the goroutine
		if err := unix.Unshare(unix.CLONE_FS); err != nil {
			done <- fmt.Errorf("set the umask: %w", err)
			return
		}
		unix.Umask(0o022)
		done <- f()
	}()
	return <-done
}

// download is a layer that arrives from a registry. It is a content.Provider of only that layer, which can be read
// once, from its start.
type download struct {
	layer ocispec.Descriptor

	mu sync.Mutex // a decompressor reads ahead in a goroutine of its own

	body io.Reader
	sum  digest.Verifier
	got  int64 // bytes
	err  error // what has ended body
}

// ReaderAt implements content.Provider.
func (d *download) ReaderAt(context.Context, ocispec.Descriptor) (content.ReaderAt, error) {
	return d, nil
}

// Reader is what content.NewReader uses instead of ReadAt.
func (d *download) Reader() io.Reader { return d }

// ReadAt implements content.ReaderAt.
func (d *download) ReadAt([]byte, int64) (int, error) { return 0, errors.ErrUnsupported }

// Size implements content.ReaderAt.
func (d *download) Size() int64 { return d.layer.Size }

// Close implements content.ReaderAt. It leaves the rest for finish.
func (d *download) Close() error { return nil }

// Read implements io.Reader.
func (d *download) Read(p []byte) (n int, _ error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.err == nil {
		n, d.err = d.body.Read(p)
		d.got += int64(n)
		_, _ = d.sum.Write(p[:n]) // never fails
	}
	return n, d.err
}

// errCut means that the registry has sent only the beginning of a layer.
var errCut = errors.New("the transfer has ended early")

// finish reads the rest, and returns an error unless the bytes were those of the layer.
func (d *download) finish() error {
	_, err := io.Copy(io.Discard, d)
	d.mu.Lock()
	defer d.mu.Unlock()
	switch {
	case errors.Is(err, io.ErrUnexpectedEOF), err == nil && d.got < d.layer.Size:
		return fmt.Errorf("%w, after %d of %d bytes", errCut, d.got, d.layer.Size)
	case err == nil && !d.sum.Verified():
		return fmt.Errorf("its bytes have another digest: %w", errdefs.ErrFailedPrecondition)
	}
	return err
}

// layerLocks lets one pull at a time unpack a layer. The others then find its snapshot, and need not fetch it.
type layerLocks struct {
	held sync.Map // key → chan struct{}, which Unlock closes
}

// Lock implements unpack.KeyedLocker.
func (l *layerLocks) Lock(ctx context.Context, key string) error {
	for {
		other, taken := l.held.LoadOrStore(key, make(chan struct{}))
		if !taken {
			return nil
		}
		select {
		case <-other.(chan struct{}):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// Unlock implements unpack.KeyedLocker.
func (l *layerLocks) Unlock(key string) {
	if own, ok := l.held.LoadAndDelete(key); ok {
		close(own.(chan struct{}))
	}
}
