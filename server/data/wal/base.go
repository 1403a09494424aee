package wal

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"

	"github.com/klauspost/compress/zstd"

	"slipway/api"
	"slipway/server/panics"
)

var (
	//go:embed scripts/base.sh
	baseScript string
	//go:embed scripts/flavour.sh
	flavourScript string
)

var flavourWord = regexp.MustCompile(`[a-z0-9]{1,20}`)

func flavourOf(ctx context.Context, db database) (string, error) {
	var out strings.Builder
	if err := db.shell(ctx, flavourScript, nil, &out); err != nil {
		return "", fmt.Errorf("ask for the version of Postgres: %w", err)
	}
	words := flavourWord.FindAllString(out.String(), 3)
	if len(words) == 0 {
		return "", errors.New("postgres -V does not say its version")
	}
	return strings.Join(words, "_"), nil
}

// flavour implements feed.
func (s *stream) flavour(ctx context.Context) (string, error) { return flavourOf(ctx, s.db) }

func marker(id api.BackupID) string { return "slipway " + string(id) }

// createBase implements feed. It writes a marker after the base backup.
func (s *stream) createBase(ctx context.Context, id api.BackupID, days int) (b *base, err error) {
	b = &base{id: id, timeline: s.timeline, segment: s.segment, days: days}
	if b.flavour, err = flavourOf(ctx, s.db); err != nil {
		return nil, err
	}
	before, err := present(ctx, s.db)
	if err != nil {
		return nil, err
	}
	b.start = before.at - before.at%s.segment
	if err := s.putBase(ctx, b, func(w io.Writer) error { return s.db.shell(ctx, baseScript, nil, w) }); err != nil {
		return nil, err
	}
	after, err := s.mark(ctx, marker(id))
	if err != nil {
		return nil, err
	}
	b.end, b.ended = after.at, after.through
	return b, s.archive.put(ctx, s.history, b.name(b.info()), nil)
}

// putBase stores the data of a base backup, and gives that their size.
func (f *flow) putBase(ctx context.Context, b *base, write func(io.Writer) error) error {
	room, err := f.archive.room()
	if err != nil {
		return err
	}
	files := &meter{limit: 1 << 62}
	err = pipe(ctx, func(w io.Writer) error {
		z, err := zstd.NewWriter(&meter{w: w, limit: room / 2}, zstd.WithEncoderLevel(zstd.SpeedFastest),
			zstd.WithEncoderConcurrency(2), zstd.WithWindowSize(1<<20))
		if err != nil {
			return err
		}
		files.w = z
		return cmp.Or(write(files), z.Close())
	}, func(r io.Reader) error {
		_, err := f.archive.vault.Put(ctx, f.archive.folder+"/"+f.history+"/"+b.name(baseData), r)
		return err
	})
	b.size = files.n
	return err
}

// meter counts the bytes that are written through it, up to a limit.
type meter struct {
	w        io.Writer
	n, limit api.Bytes
}

// Write implements io.Writer.
func (m *meter) Write(p []byte) (int, error) {
	if m.n += api.Bytes(len(p)); m.n > m.limit {
		return 0, api.Errorf(api.CodeExhausted,
			"the base backup needs more than %s, which is half of the room for backups on the leader's disk; free space there",
			m.limit/api.MiB*api.MiB)
	}
	return m.w.Write(p)
}

// pipe lets read have what write writes, and returns when both have ended. The error is that of the first to fail.
func pipe(ctx context.Context, write func(io.Writer) error, read func(io.Reader) error) error {
	r, w := io.Pipe()
	first := make(chan error, 2)
	done := make(chan struct{})
	go func() {
		defer close(done)
		err := panics.Catch(ctx, func() error { return write(w) })
		first <- err
		w.CloseWithError(err)
	}()
	first <- read(r)
	r.Close()
	<-done
	return cmp.Or(<-first, <-first)
}
