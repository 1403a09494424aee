package wal

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/server/panics"
	"slipway/server/term"
)

// The binary log of MySQL and MariaDB is a row of numbered files. In the archive they follow each other without a hole,
// as WAL does. Each is a timeline, which forks where the file before has ended.

func timelineOf(file uint32) uint32 { return file + 1 } // timeline 1 has no fork
func (f fork) file() uint32         { return f.timeline - 1 }

const (
	// overlapMax is how many bytes of the archive are read again each time, to see that the file is still the same. The
	// first headerSize bytes of a file are not, for the server changes a flag there when it closes it.
	overlapMax = 64
	headerSize = 32
)

// binlog copies the binary log of a server into its archive. It asks a script in its process, see Tools.Tail.
type binlog struct {
	flow
	db target
	// tasks takes work for run, which alone talks to the script.
	tasks chan binlogTask

	// The rest belongs to run.
	questions io.WriteCloser
	answers   *bufio.Reader
	hangUp    context.CancelCauseFunc
	hungUp    <-chan struct{}
	file      fork    // the one that is being copied
	forked    bool    // the vault has that fork
	stored    horizon // the end of the archive
	through   time.Time
	overlap   []byte // the last bytes before stored
	scanner   divergenceScanner
}

type binlogTask struct {
	do   func(context.Context) error
	done chan error
}

// openBinlog starts the script, which ends with ctx.
func openBinlog(ctx context.Context, a archive, db target, o origin) (_ *binlog, err error) {
	ctx, hangUp := context.WithCancelCause(ctx)
	defer func() {
		if err != nil {
			hangUp(err)
		}
	}()
	in, questions := io.Pipe()
	answers, out := io.Pipe()
	context.AfterFunc(ctx, func() {
		in.CloseWithError(context.Cause(ctx))
		out.CloseWithError(context.Cause(ctx))
	})
	go func() {
		defer panics.Recover(ctx)
		hangUp(cmp.Or(db.shell(ctx, db.mysql.Tail, in, out), errStreamEnded))
	}()
	b := &binlog{
		flow: flow{archive: a, done: make(chan struct{})}, db: db, tasks: make(chan binlogTask),
		questions: questions, answers: bufio.NewReader(answers), hangUp: hangUp, hungUp: ctx.Done(),
	}
	greeting, err := b.ask("")
	if err != nil {
		return nil, err
	}
	system, on := strings.CutPrefix(greeting, "on ")
	if !on {
		return nil, unsupportedError(strings.TrimPrefix(greeting, "off "))
	}
	if _, err := a.room(); err != nil {
		return nil, err
	}
	return b, b.resume(ctx, o, system)
}

// ask returns the line with which the script answers a question, or greets.
func (b *binlog) ask(question string) (string, error) {
	defer b.watch().Stop()
	if question != "" {
		if _, err := io.WriteString(b.questions, question+"\n"); err != nil {
			return "", err
		}
	}
	line, err := b.answers.ReadSlice('\n')
	return strings.TrimSpace(string(line)), err
}

// watch ends the script, unless the result is stopped in time.
func (b *binlog) watch() *time.Timer {
	return time.AfterFunc(silenceMax, func() { b.hangUp(fmt.Errorf("the database has sent nothing for %s", silenceMax)) })
}

// resume continues the newest history if it has the log of these data. Otherwise it begins another, with a new file.
func (b *binlog) resume(ctx context.Context, o origin, system string) error {
	c, err := b.archive.read(ctx)
	if err != nil {
		return err
	}
	h := &history{}
	if len(c) > 0 {
		h = c[len(c)-1]
	}
	log := runs(h.pieces, h.path)
	if o.anew || h.system != system || !h.begun.After(o.replaced) || len(log) == 0 || len(h.path) == 0 {
		number, err := b.flush()
		b.history, b.file = c.nextHistory(o, system), fork{timeline: timelineOf(number)}
		return err
	}
	last := log[len(log)-1]
	b.history, b.file, b.forked = h.id, h.path[len(h.path)-1], true
	b.stored, b.through = horizon{last.end, last.through}, last.through
	if last.end < b.file.at {
		return brokenError{"a file of its binary log is missing in the archive"}
	}
	if n := len(last.parts); n > 0 && last.end > b.file.at {
		data, err := b.archive.lastPiece(ctx, last.parts[n-1], last.end-min(last.end, overlapMax))
		b.remember(data)
		return err
	}
	return nil
}

// remember takes the bytes with which the archive now ends.
func (b *binlog) remember(data []byte) {
	all := slices.Concat(b.overlap, data[max(0, len(data)-overlapMax):])
	b.overlap = all[len(all)-max(0, min(len(all), overlapMax, int(b.stored.at-b.file.at)-headerSize)):]
}

// flush lets the server begin a file, and returns its number.
func (b *binlog) flush() (number uint32, err error) {
	answer, err := b.ask("flush")
	if err == nil {
		_, err = fmt.Sscan(answer, &number)
	}
	return number, err
}

// run implements feed.
func (b *binlog) run(ctx context.Context, report func(error)) error {
	defer close(b.done)
	defer b.hangUp(errStreamEnded)
	for tick := time.Tick(pieceEvery); ; {
		err := b.pull(ctx, report)
		if err == nil {
			report(nil)
			select {
			case <-ctx.Done():
				return ctx.Err()
			case <-tick:
			case <-b.hungUp: // the next read returns the cause
			case task := <-b.tasks:
				err = task.do(ctx)
				task.done <- err
			}
		}
		if err != nil && b.through.After(b.stored.through) { // up to when that was all
			return errors.Join(err, b.store(ctx, nil))
		} else if err != nil {
			return err
		}
	}
}

// chunk is the answer to a read. now is from before the rest.
type chunk struct {
	now    time.Time
	closed bool // a later file exists
	size   int64
	data   []byte
}

func (b *binlog) read(offset int64) (c chunk, err error) {
	answer, err := b.ask(fmt.Sprint("read ", b.file.file(), offset, packedMax))
	if err != nil {
		return c, err
	}
	var now, n int64
	if _, err := fmt.Sscan(answer, &now, &c.closed, &c.size, &n); err != nil || n < 0 || n > packedMax {
		return c, fmt.Errorf("the database describes its binary log as %.80q", answer)
	}
	defer b.watch().Stop()
	c.now, c.data = time.Unix(now, 0).UTC(), make([]byte, n)
	_, err = io.ReadFull(b.answers, c.data)
	return c, err
}

// pull stores what the server has written since the last time. It calls behind, which may be nil, if that takes long.
func (b *binlog) pull(ctx context.Context, behind func(error)) error {
	for began := time.Now(); ; {
		offset := int64(b.stored.at-b.file.at) - int64(len(b.overlap))
		c, err := b.read(offset)
		switch {
		case err != nil:
			return err
		case c.size < 0:
			return brokenError{"the database has removed a binary log before the archive had it"}
		case !bytes.HasPrefix(c.data, b.overlap) || c.size < offset:
			return brokenError{"the database has another binary log than its archive"}
		}
		if err := checkClock(b.through, c.now); err != nil {
			return err
		}
		whole, before := offset+int64(len(c.data)) == c.size, b.through
		if whole && !c.closed {
			b.through = later(b.through, c.now)
		}
		if news := c.data[len(b.overlap):]; len(news) > 0 {
			if err := b.store(ctx, news); err != nil {
				b.through = before
				return err
			}
		}
		switch {
		case whole && !c.closed:
			return nil
		case whole:
			b.file, b.forked, b.overlap = fork{b.file.timeline + 1, b.stored.at}, false, nil
			if err := b.fork(ctx); err != nil {
				return err
			}
		case behind != nil && time.Since(began) > lagMax:
			behind(fmt.Errorf("the database writes faster than the archive takes it, which is more than %s behind", lagMax))
		}
	}
}

// fork records where the present file begins. Then the server may remove those before.
func (b *binlog) fork(ctx context.Context) error {
	if err := b.archive.put(ctx, b.history, b.file.name(), nil); err != nil {
		return err
	}
	b.forked = true
	_, err := b.ask(fmt.Sprint("purge ", b.file.file()))
	return err
}

// store stores a piece, which may be empty.
func (b *binlog) store(ctx context.Context, data []byte) error {
	if !b.forked {
		if err := b.fork(ctx); err != nil {
			return err
		}
	}
	// These come first, so that the vault never has a statement without its record.
	found := b.scanner.scan(b.file, b.stored.at, data)
	for _, d := range found {
		if err := b.archive.put(ctx, b.history, d.name(), nil); err != nil {
			return err
		}
	}
	p := piece{timeline: b.file.timeline, start: b.stored.at, end: b.stored.at + lsn(len(data)), through: b.through}
	if err := b.archive.putPiece(ctx, b.history, p, data); err != nil {
		return err
	}
	b.stored = horizon{p.end, p.through}
	b.remember(data)
	if len(found) > 0 {
		b.archive.diverged.send()
	}
	return nil
}

// place is where the archive ends, and in which file.
type place struct {
	horizon
	file fork
}

// present returns where the log ends now, once the vault has it. With flush, the server begins a file first.
func (b *binlog) present(ctx context.Context, flush bool) (place, error) {
	found := make(chan place, 1)
	task := binlogTask{done: make(chan error, 1), do: func(ctx context.Context) (err error) {
		if flush {
			_, err = b.flush()
		}
		if err == nil {
			err = b.pull(ctx, nil)
		}
		if err == nil && b.through.After(b.stored.through) {
			err = b.store(ctx, nil)
		}
		found <- place{b.stored, b.file}
		return err
	}}
	for ask := b.tasks; ; ask = nil {
		select {
		case ask <- task:
		case err := <-task.done:
			return <-found, err
		case <-b.done:
			return place{}, errStreamEnded
		case <-ctx.Done():
			return place{}, ctx.Err()
		}
	}
}

// catchUp implements feed.
func (b *binlog) catchUp(ctx context.Context) error {
	_, err := b.present(ctx, false)
	return err
}

// restorePoint implements feed. The server needs no name for it.
func (b *binlog) restorePoint(ctx context.Context, _ string) (api.Position, time.Time, error) {
	p, err := b.present(ctx, false)
	return api.Position{History: b.history, Timeline: p.file.timeline, LSN: uint64(p.at)}, p.through, err
}

// flavour implements feed.
func (b *binlog) flavour(context.Context) (string, error) { return b.db.mysql.flavour, nil }

// createBase implements feed. The dump needs the log from where a file begins, for its first event describes the rest.
func (b *binlog) createBase(ctx context.Context, id api.BackupID, days int) (*base, error) {
	before, err := b.present(ctx, true)
	if err != nil {
		return nil, err
	}
	made := &base{id: id, start: before.file.at, segment: pageSize, days: days, flavour: b.db.mysql.flavour}
	var at snapshot
	if err := b.putBase(ctx, made, func(w io.Writer) error {
		return b.db.shell(ctx, b.db.mysql.Base, nil, io.MultiWriter(w, &at))
	}); err != nil {
		return nil, err
	}
	if !at.found {
		return nil, errors.New("the dump does not say where in the binary log it was made")
	}
	term.Sleep(ctx, time.Second) // times are whole seconds, and its end must not be before its snapshot
	after, err := b.present(ctx, false)
	if err != nil {
		return nil, err
	}
	made.timeline, made.end, made.ended = after.file.timeline, after.at, after.through
	return made, b.archive.put(ctx, b.history, made.name(made.info()), nil)
}
