package wal

import (
	"cmp"
	"context"
	_ "embed" // for the scripts
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/klauspost/compress/zstd"

	"slipway/api"
	"slipway/server/data/helper"
)

var (
	//go:embed scripts/unpack.sh
	unpackScript string
	//go:embed scripts/replay.sh
	replayScript string
)

// The exit codes of replayScript.
const (
	exitDamaged = 65
	exitFlawed  = 66
)

// target is the process of a database, or one that gets the data of an archive.
type target struct {
	database
	// flags are those of the server that is to use the data.
	flags []string
	// checked is set for a proof, which checks the data after it has restored them.
	checked bool
	// mysql is nil for Postgres.
	mysql *mysql
}

// load restores a point. If a base backup cannot be read, it takes an older one.
func (a archive) load(ctx context.Context, p api.Point, into target) error {
	c, err := a.read(ctx)
	if err != nil {
		return err
	}
	return a.restore(ctx, c.ways(p), p, into)
}

// restore brings a target to a point, from the first base backup that can be read. Proofs use it too.
func (a archive) restore(ctx context.Context, ways []reach, p api.Point, into target) error {
	var failed error
	for _, r := range ways {
		replayTo, err := a.loadBase(ctx, r, into)
		if _, unreadable := errors.AsType[*fileError](err); unreadable && ctx.Err() == nil {
			failed = cmp.Or(failed, err)
			continue
		}
		if err != nil {
			return err
		}
		return replayTo(p)
	}
	return cmp.Or[error](failed, api.Errorf(api.CodeNotFound, "a file that it needs has gone from the vault"))
}

// loadBase gives a target a base backup. It returns a function that replays the log from there to a point.
func (a archive) loadBase(ctx context.Context, r reach, into target) (func(api.Point) error, error) {
	if into.mysql != nil {
		return a.loadDump(ctx, r, into)
	}
	return func(p api.Point) error {
		last, err := a.sendWAL(ctx, r, p, into)
		if err != nil {
			return err
		}
		return replay(ctx, r, into, last)
	}, a.unpack(ctx, r.base, into)
}

// prove restores a base backup up to its marker or a later position, and checks its tables and indexes. The error
// explains any other verdict than proved.
func (a archive) prove(ctx context.Context, r reach, end lsn, into target) (verdict, error) {
	into.checked = true
	err := a.restore(ctx, []reach{r}, r.point(r.base.ended, end), into)
	_, unreadable := errors.AsType[*fileError](err)
	_, wrong := errors.AsType[*invalidError](err)
	exit, exited := errors.AsType[*helper.ExitError](err)
	switch {
	case err == nil:
		return proved, nil
	case ctx.Err() != nil, api.CodeOf(err) == api.CodeUnavailable:
		return untried, err
	case unreadable, wrong, exited && exit.Code == exitDamaged:
		return damaged, err
	case exited && exit.Code == exitFlawed:
		return flawed, fmt.Errorf("it can be restored, but has corrupt data, which the database may have too: %w", exit)
	}
	return untried, err
}

// unpack puts the files of a base backup into the data directory of a target.
func (a archive) unpack(ctx context.Context, b *base, into target) error {
	flavour, err := flavourOf(ctx, into)
	if err != nil {
		return err
	}
	if flavour != b.flavour {
		words := strings.NewReplacer("_", " ")
		return api.Errorf(api.CodeConflict,
			"the data of that time is from Postgres %s, and the image has Postgres %s; add a database with the image of that time to the manifest, and restore with --to",
			words.Replace(b.flavour), words.Replace(flavour))
	}
	return pipe(ctx, func(w io.Writer) error { return a.copyBase(ctx, b, w) }, func(r io.Reader) error {
		err := into.shell(ctx, unpackScript, r, nil)
		if _, exited := errors.AsType[*helper.ExitError](err); exited {
			// tar can stumble over damage before the checksum at the end shows it. Then pipe returns that error.
			_, _ = io.Copy(io.Discard, r)
		}
		return err
	})
}

// copyBase writes the data of a base backup.
func (a archive) copyBase(ctx context.Context, b *base, w io.Writer) error {
	name := b.files[0].Name
	f, err := a.vault.Get(ctx, name)
	if err != nil {
		return &fileError{name, err}
	}
	defer f.Close()
	z, err := zstd.NewReader(f, zstd.WithDecoderConcurrency(2))
	if err != nil {
		return err
	}
	defer z.Close()
	n, err := z.WriteTo(w)
	if err == nil && api.Bytes(n) != b.size {
		err = fmt.Errorf("it has %d bytes instead of %d", n, int64(b.size))
	}
	if err != nil {
		return &fileError{name, err} // if w has failed, pipe returns the reason for that
	}
	return nil
}

// replay lets Postgres replay the WAL in a target up to the record that begins at last. It fails if the WAL ends before
// that. The new timeline branches off that of this record, and not off a later one.
func replay(ctx context.Context, r reach, into target, last lsn) error {
	script := fmt.Sprintf("segment=%d checked=%t\nset --", uint64(r.base.segment), into.checked)
	upTo := "recovery_target_lsn=" + last.String()
	timeline := fmt.Sprintf("recovery_target_timeline=%d", r.history.path.timelineAt(last))
	for _, flag := range slices.Concat(into.flags, []string{"-c", timeline, "-c", upTo}) {
		script += " '" + strings.ReplaceAll(flag, "'", `'\''`) + "'"
	}
	if err := into.shell(ctx, script+"\n"+replayScript, nil, nil); err != nil {
		return fmt.Errorf("replay the WAL: %w", err)
	}
	return nil
}
