package console

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"slipway/api"
)

// risksPage is the data of the page with the risks.
type risksPage struct {
	Risks []riskRow
	More  int
	Find  string
	Late  bool
}

// riskRow is what the loss of a place would cost.
type riskRow struct {
	api.Risk
	Tone  string
	Items []item
	More  int
}

// fates say what becomes of the rack.
var fates = map[api.RackFate]string{
	api.RackNoMajority: "loses its server majority, and cannot replace failed processes until you recover it",
	api.RackInBucket:   "has no servers left, but you can restore it from its bucket",
	api.RackLost:       "has no servers left, and its state is not backed up to a bucket",
}

// riskItems is how many consequences of one loss are listed.
const riskItems = 12

// riskOf lists the consequences of a loss, the worst first.
func riskOf(r *api.Risk) riskRow {
	var items []item
	if r.Rack != api.RackGoesOn {
		items = append(items, item{"bad", "stops", "the rack", cmp.Or(fates[r.Rack], string(r.Rack))})
	}
	for _, d := range r.Data {
		lost := map[api.DataLoss]string{api.LosesAll: "everything", api.LosesSeconds: "the last few seconds",
			api.LosesSince: "the changes since " + d.Since.UTC().Format(timeLayout)}[d.Loses]
		if d.Advice != "" {
			d.Why += "; " + d.Advice
		}
		if lost != "" {
			items = append(items, item{"bad", "loses", fmt.Sprintf("%s/%s", d.App, d.Name), lost + ": " + d.Why})
		}
	}
	for _, o := range r.Down {
		items = append(items, item{[]string{"bad", "warn"}[order(o.Heals)], "down", fmt.Sprintf("%s/%s", o.App, o.Service),
			"until " + o.Until})
	}
	for _, name := range r.Leased {
		items = append(items, item{"bad", "stops", name, "after a minute without a leader"})
	}
	for _, u := range r.Unplaced {
		items = append(items, item{"warn", "no capacity", fmt.Sprintf("%s/%s", u.App, u.Service),
			fmt.Sprintf("for %s: %s", count(u.Copies, "copy"), u.Why)})
	}
	slices.SortStableFunc(items, func(a, b item) int { return cmp.Compare(a.Tone, b.Tone) }) // bad is before warn
	row := riskRow{Risk: *r, Tone: "well"}
	row.Items, row.More = first(items, riskItems)
	if len(items) > 0 {
		row.Tone = items[0].Tone
	}
	return row
}

// showRisks shows what the loss of each node, zone or server would cost, the worst first.
func showRisks(l *call) (*page, error) {
	all, err := slowly(l, "", l.rack.Risks) // the rack tries the loss of each
	data := risksPage{Find: l.query("find"), Late: errors.Is(err, errLate)}
	if err != nil && !data.Late {
		return nil, err
	}
	var rows []riskRow
	for i := range all {
		if strings.Contains(strings.ToLower(all[i].Name), strings.ToLower(data.Find)) {
			rows = append(rows, riskOf(&all[i]))
		}
	}
	slices.SortStableFunc(rows, func(a, b riskRow) int { return cmp.Compare(a.Tone, b.Tone) }) // bad, warn, well
	data.Risks, data.More = first(rows, rowsShown)
	data.Late = data.Late && len(all) == 0
	return &page{Title: "Risks", Tab: "risks", Parts: []part{{ID: "risks", Data: data}}}, nil
}
