package backups

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"time"

	"slipway/api"
	"slipway/internal/engines"
)

// carryMax limits the wait for the database that is being replaced. It may be the reason for the restore.
const carryMax = 10 * time.Second

// carryOver gives the process that fills a new generation what only the current database has, such as its settings. It
// returns a note about whatever is still off.
func (r *Runner) carryOver(ctx context.Context, record *api.VolumeRecord, p *api.Process) (notes string, err error) {
	tools := engines.Of(record.Resource).Tools()
	if tools.Adopt == "" {
		return "", nil
	}
	var current bytes.Buffer
	var lines []string
	if old := r.cfg.Store.View().Primary(record.Key()); old != nil && r.continues(record) {
		asking, cancel := context.WithTimeout(ctx, carryMax)
		defer cancel()
		if err := r.shell(asking, old, tools.Carry, nil, &current); err != nil {
			current.Reset()
			lines = append(lines, "the replaced database did not answer, so its current settings were not carried over")
		}
	}
	var off strings.Builder
	if err := r.shell(ctx, p, tools.Adopt, &current, &off); err != nil {
		return "", fmt.Errorf("carry over the current settings: %w", err)
	}
	for line := range strings.Lines(off.String()) {
		lines = append(lines, strings.TrimSpace(line))
	}
	return strings.Join(lines, "; "), nil
}

// continues reports whether a database gets an import or its own earlier data. A copy of another database keeps the
// settings of that one.
func (r *Runner) continues(record *api.VolumeRecord) bool {
	switch last := record.Restore; {
	case last.Import != nil:
		return true
	case last.Point != nil:
		return last.Point.Volume == record.ID
	}
	b := backupOf(r.cfg.Store.View(), record)
	return b != nil && b.Service() == record.Key()
}
