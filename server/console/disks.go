package console

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"slipway/api"
)

// disksPart shows what is on the disks, the fullest first.
type disksPart struct {
	api.DiskReport
	More int
	Late bool
}

// disks returns the disks of the machines whose names contain a text; nil for those who may not see them.
func (l *call) disks(find string) *disksPart {
	if !l.admin() {
		return nil
	}
	report, err := slowly(l, "disks", func(ctx context.Context) (api.DiskReport, error) {
		return l.rack.Disks(ctx, true)
	})
	p := &disksPart{DiskReport: report, Late: errors.Is(err, errLate)}
	if err != nil && !p.Late {
		p.Problems = []string{err.Error()}
	}
	all := slices.DeleteFunc(slices.Clone(p.Disks), func(d api.MachineDisk) bool {
		return !strings.Contains(d.Machine, find)
	})
	slices.SortStableFunc(all, func(a, b api.MachineDisk) int { return cmp.Compare(a.Free, b.Free) })
	p.Disks, p.More = first(all, nodesShown)
	return p
}
