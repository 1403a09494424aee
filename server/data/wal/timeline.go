package wal

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pglogrepl"
)

// lsn is a position in the WAL, in bytes.
type lsn = pglogrepl.LSN

// fork is the beginning of a timeline.
type fork struct {
	timeline uint32
	at       lsn
}

// path is the way that the WAL has taken from timeline 1, in order. Postgres begins a timeline when it is promoted.
type path []fork

// last returns the timeline in which the path ends.
func (p path) last() uint32 { return p.timelineAt(math.MaxUint64) }

// timelineAt returns the timeline that has the byte at a position.
func (p path) timelineAt(at lsn) uint32 {
	for _, f := range slices.Backward(p) {
		if f.at <= at {
			return f.timeline
		}
	}
	return 1
}

// end returns where the path leaves a timeline; false if the timeline is not on it.
func (p path) end(timeline uint32) (lsn, bool) {
	on := uint32(1)
	for _, f := range p {
		if on == timeline {
			return f.at, true
		}
		on = f.timeline
	}
	return math.MaxUint64, on == timeline
}

// file returns the name and the text of the file with which Postgres finds the last timeline of a path.
func (p path) file() (name, text string) {
	parent := uint32(1)
	for _, f := range p {
		text += fmt.Sprintf("%d\t%s\t%s\n", parent, f.at, promoted)
		parent = f.timeline
	}
	return fmt.Sprintf("%08X.history", parent), text
}

// promoted is the reason that Postgres gives for the timeline of a standby that took over.
const promoted = "no recovery target specified"

// parsePath reads the history file of a timeline. restored is the number of forks up to the last one that a restore has
// made.
func parsePath(timeline uint32, text string) (p path, restored int, err error) {
	for line := range strings.Lines(text) {
		fields := strings.Fields(line)
		if len(fields) == 0 || strings.HasPrefix(fields[0], "#") {
			continue
		}
		parent, err := strconv.ParseUint(fields[0], 10, 32)
		if err != nil || len(fields) < 2 {
			return nil, 0, fmt.Errorf("the history of timeline %d has the line %.80q", timeline, line)
		}
		at, err := pglogrepl.ParseLSN(fields[1])
		if err != nil {
			return nil, 0, fmt.Errorf("the history of timeline %d: %w", timeline, err)
		}
		if len(p) > 0 {
			p[len(p)-1].timeline = uint32(parent)
		}
		p = append(p, fork{timeline, at})
		if strings.Join(fields[2:], " ") != promoted {
			restored = len(p)
		}
	}
	return p, restored, nil
}
