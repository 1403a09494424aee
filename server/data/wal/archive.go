package wal

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"strings"
	"sync"

	"github.com/klauspost/compress/zstd"

	"slipway/api"
	"slipway/server/blobs/vault"
)

// Vault stores the files.
type Vault interface {
	Put(ctx context.Context, name string, r io.Reader) (vault.File, error)
	Get(ctx context.Context, name string) (io.ReadCloser, error)
	List(ctx context.Context, folder string) ([]vault.File, error)
	Remove(ctx context.Context, names ...string) error
	Free() (api.Bytes, error)
}

// root is the folder of the vault that has all archives.
const root = "wal"

// reserve is what archives leave free on the disk of a server, for the state of the rack.
const reserve = 512 * api.MiB

// archive is the folder of one database in the vault.
type archive struct {
	vault  Vault
	folder string
}

func archiveOf(v Vault, id api.VolumeID) archive { return archive{v, root + "/" + string(id)} }

func (a archive) read(ctx context.Context) (catalog, error) {
	files, err := a.vault.List(ctx, a.folder)
	if err != nil {
		return nil, fmt.Errorf("list the archive: %w", err)
	}
	return parseCatalog(a.folder, files), nil
}

// room returns how much may be stored, or an error if nothing may.
func (a archive) room() (api.Bytes, error) {
	free, err := a.vault.Free()
	if err == nil && free < reserve {
		err = api.Errorf(api.CodeExhausted,
			"less than %s are free on the disk of the leader; free space there, or keep fewer days with the option history, "+
				"which acts after three days", reserve)
	}
	return free - reserve, err
}

// put stores a small file of a history. Its name says what it has, so it is no error if it exists.
func (a archive) put(ctx context.Context, history, name string, content []byte) error {
	if _, err := a.room(); err != nil {
		return err
	}
	_, err := a.vault.Put(ctx, a.folder+"/"+history+"/"+name, bytes.NewReader(content))
	if err != nil && api.CodeOf(err) != api.CodeConflict {
		return fmt.Errorf("store a file in the vault: %w", err)
	}
	return nil
}

func (a archive) remove(ctx context.Context, files []vault.File) error {
	if len(files) == 0 {
		return nil
	}
	names := make([]string, len(files))
	for i, f := range files {
		names[i] = f.Name
	}
	return a.vault.Remove(ctx, names...)
}

// All archives share these two, so that a database that is idle takes no memory for them. Their options are valid.
var (
	compressor = sync.OnceValue(func() *zstd.Encoder {
		e, _ := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithZeroFrames(true),
			zstd.WithEncoderConcurrency(2), zstd.WithWindowSize(1<<20))
		return e
	})
	decompressor = sync.OnceValue(func() *zstd.Decoder {
		d, _ := zstd.NewReader(nil, zstd.WithDecoderMaxMemory(4*pieceMax))
		return d
	})
)

func (a archive) putPiece(ctx context.Context, history string, p piece, wal []byte) error {
	return a.put(ctx, history, p.name(), compressor().EncodeAll(wal, nil))
}

// fileError is the error of a file of the vault that cannot be used.
type fileError struct {
	name string
	err  error
}

// Error implements error.
func (e *fileError) Error() string {
	return fmt.Sprintf("the file %s of the vault cannot be read: %v", e.name, e.err)
}

// Unwrap returns the cause.
func (e *fileError) Unwrap() error { return e.err }

// getPiece returns the WAL in a piece.
func (a archive) getPiece(ctx context.Context, p piece) ([]byte, error) {
	f, err := a.vault.Get(ctx, p.Name)
	if err != nil {
		return nil, &fileError{p.Name, err}
	}
	defer f.Close()
	b, err := io.ReadAll(f)
	if err == nil {
		b, err = decompressor().DecodeAll(b, make([]byte, 0, p.end-p.start))
	}
	if err == nil && lsn(len(b)) != p.end-p.start {
		err = fmt.Errorf("it has %d bytes of WAL instead of %d", len(b), uint64(p.end-p.start))
	}
	if err != nil {
		return nil, &fileError{p.Name, err}
	}
	return b, nil
}

// join stores the WAL of pieces that follow each other as one more piece.
func (a archive) join(ctx context.Context, history string, list []piece) error {
	all := piece{timeline: list[0].timeline, start: list[0].start, end: list[len(list)-1].end}
	wal := make([]byte, 0, all.end-all.start)
	for _, p := range list {
		b, err := a.getPiece(ctx, p)
		if err != nil {
			return err
		}
		wal, all.through = append(wal, b...), later(all.through, p.through)
	}
	return a.putPiece(ctx, history, all, wal)
}

// volumeOf returns whose archive has a file.
func volumeOf(f vault.File) api.VolumeID {
	id, _, _ := strings.Cut(strings.TrimPrefix(f.Name, root+"/"), "/")
	return api.VolumeID(id)
}
