package wal

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"slipway/api"
)

// Slots may hold at least slotsUsual, unless that is more than half of the free space.
const slotsMin, slotsUsual, slotsMax = 16 * api.MiB, 128 * api.MiB, 8 * api.GiB

// slotLimit returns how much WAL slots may hold on a disk: about a quarter of its free space.
func slotLimit(free api.Bytes) api.Bytes {
	return min(max(free/4, min(free/2, slotsUsual), slotsMin), slotsMax) / api.MiB * api.MiB
}

// limitSlots adapts a server's limit for slots to its free disk space, and returns the limit in force. limit is the
// present one, negative for none. A stalled archive calls it with each attempt, so that the WAL which waits for the
// archive does not take the last space from the database.
func limitSlots(ctx context.Context, db database, q query, limit api.Bytes) (api.Bytes, error) {
	if limit >= 0 {
		ours, err := q(`SELECT 1 FROM pg_settings
			WHERE name = 'max_slot_wal_keep_size' AND sourcefile LIKE '%/postgresql.auto.conf'`)
		if err != nil || ours == nil || limit < slotsMin || limit > slotsMax {
			return limit, err
		}
	}
	var out strings.Builder
	if err := db.shell(ctx, `df -Pk "$PGDATA" | awk 'END { print $(NF - 2) }'`, nil, &out); err != nil {
		return limit, err
	}
	wanted := slotsUsual // if the image has no df
	if free, err := strconv.ParseInt(strings.TrimSpace(out.String()), 10, 64); err == nil {
		wanted = slotLimit(api.Bytes(free) * api.KiB)
	}
	if max(wanted-limit, limit-wanted) <= wanted/4 {
		return limit, nil
	}
	if _, err := q(fmt.Sprintf("ALTER SYSTEM SET max_slot_wal_keep_size = '%dMB'", int64(wanted/api.MiB))); err != nil {
		return limit, err
	}
	_, err := q("SELECT pg_reload_conf()")
	return wanted, err
}
