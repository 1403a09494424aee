package console

import (
	"fmt"
	"slices"
	"strconv"

	"slipway/api"
	"slipway/api/pools"
)

// poolRow is a pool with its room.
type poolRow struct {
	pools.Pool
	Room api.Capacity
}

// poolsPage is the data of the page with the pools.
type poolsPage struct {
	Pools []poolRow
	Admin bool
}

// showPools lists the pools, with their room and what the rack does about their machines.
func showPools(l *call) (*page, error) {
	all, err1 := l.rack.DescribePools(l)
	rooms, err2 := l.rack.Capacity(l)
	data := poolsPage{Admin: l.admin()}
	for _, p := range all {
		row := poolRow{Pool: p}
		if i := slices.IndexFunc(rooms, func(c api.Capacity) bool { return c.Pool == p.Name }); i >= 0 {
			row.Room = rooms[i]
		}
		row.Machines = slices.DeleteFunc(row.Machines,
			func(m pools.Machine) bool { return m.Phase == pools.Ready && m.Problem == "" })
		data.Pools = append(data.Pools, row)
	}
	return &page{Title: "Pools", Tab: "pools", Parts: []part{{ID: "pools", Data: data}}}, firstError(err1, err2)
}

func askChangePool(l *call) (*form, error) {
	all, err1 := l.rack.DescribePools(l)
	p, err2 := find(all, "pool", l.query("pool"), func(p *pools.Pool) string { return string(p.Name) })
	if err := firstError(err1, err2); err != nil {
		return nil, err
	}
	f := &form{
		Title: "Edit pool " + string(p.Name), Label: "Save", Back: Path + "pools", Tab: "pools",
		Says: "The placement strategy only applies to new processes. Running processes are not moved.",
		Fields: []field{{Name: "strategy", Label: "Place new processes on", Kind: "select", Value: string(p.Strategy),
			Stored: true, Options: []option{{string(api.BinPack), "The fullest node that has capacity (binpack)"},
				{string(api.EvenOut), "The emptiest node (spread)"}}}},
		Command: fmt.Sprintf("slipway rack pools set %s --strategy STRATEGY", p.Name), Basis: basis(p.Pool, p.Growth),
	}
	if g := p.Growth; g != nil {
		f.Says += " The rack adds and removes machines automatically, within the limits below."
		f.Command += " --min N --max N --headroom N"
		f.Fields = append(f.Fields,
			field{Name: "min", Label: "Minimum nodes", Kind: "number", Value: strconv.Itoa(g.Min), Required: true, Stored: true},
			field{Name: "max", Label: "Maximum nodes", Kind: "number", Value: strconv.Itoa(g.Max), Required: true, Stored: true},
			field{Name: "headroom", Label: "Headroom (%)", Kind: "number", Value: strconv.Itoa(g.Headroom),
				Required: true, Stored: true, Help: "Spare capacity to keep, as a percentage of what processes reserve."})
	}
	f.do = func() (outcome, error) {
		var errs [3]error
		if g := p.Growth; g != nil {
			g.Min, errs[0] = l.whole("min", "the minimum number of nodes")
			g.Max, errs[1] = l.whole("max", "the maximum number of nodes")
			g.Headroom, errs[2] = l.whole("headroom", "the headroom")
		}
		err := firstError(errs[:]...)
		if err == nil {
			pool := api.Pool{Name: p.Name, Strategy: api.Strategy(l.field("strategy"))}
			_, err = l.rack.SetPool(l, pools.Settings{Pool: pool, Growth: p.Growth})
		}
		return said("Saved.", err)
	}
	return f, nil
}
