package managed

import (
	"slices"
	"strconv"
	"strings"

	"slipway/api"
)

// MoveStep is a step of the move of a resource between the rack and AWS.
type MoveStep string

// The steps that the rack takes, in their order.
const (
	MoveCreate MoveStep = "create" // the new database
	MoveStop   MoveStep = "stop"   // all services and timers
	MoveSwitch MoveStep = "switch" // deploy the app with the new database
)

// MoveBegin asks the rack to start a move.
const MoveBegin MoveStep = "begin"

// The places of a resource, as a move names them.
const (
	ToAWS  = "aws"
	ToRack = "rack"
)

// PlaceName returns how a sentence names ToAWS or ToRack.
func PlaceName(to string) string {
	if to == ToAWS {
		return "AWS"
	}
	return "the rack"
}

// Move describes the move of a resource, and how far it has come.
type Move struct {
	Name api.ResourceName `json:"name"`
	// Type is what the manifest has now, and Becomes what it must have after the move: postgres and rds-postgres.
	Type    string `json:"type"`
	Becomes string `json:"becomes"`
	// Done means that the app uses the new database already.
	Done bool `json:"done"`
	// Takes says how long it usually takes to create the new one; "" if it exists.
	Takes string `json:"takes,omitempty"`
	// Waiting says what the new one waits for; "" if it is ready.
	Waiting string `json:"waiting,omitempty"`
	// Stopped means that the services are stopped. Writers are processes that may still write to the old database.
	Stopped bool            `json:"stopped,omitempty"`
	Writers []api.ProcessID `json:"writers,omitempty"`
	// Deploys means that a deployment is in progress, and Failure is why the last one failed.
	Deploys bool   `json:"deploys,omitempty"`
	Failure string `json:"failure,omitempty"`
	// Kept is the name of the old one after the move.
	Kept api.ResourceName `json:"kept,omitempty"`
	// Process runs Copy, which replaces all data of the new one, and Count, which prints for each database in turn the
	// tables with their rows, and a line with "=" between them. Both read Login first, which is secret.
	Process api.ProcessID `json:"-"`
	Copy    []string      `json:"-"`
	Count   []string      `json:"-"`
	Login   string        `json:"-"`
	// RackDrives is always true. Without it, the CLI of version 0.6.0 would try to take each step itself.
	RackDrives bool `json:"rack_drives,omitempty"`
	// Operation is the answer to MoveBegin.
	Operation api.AppOperation `json:"operation,omitzero"`
}

// SameTables compares the two lists of tables that Move.Count writes, and returns one of them.
func SameTables(out string) (tables []string, err error) {
	lists := strings.SplitN("\n"+out, "\n=\n", 2)
	if len(lists) != 2 {
		return nil, api.Errorf(api.CodeInternal, "the comparison says only %.200q", out)
	}
	here, there := linesOf(lists[0]), linesOf(lists[1])
	slices.Sort(here)
	slices.Sort(there)
	for _, list := range [][2][]string{{here, there}, {there, here}} {
		for _, table := range list[0] {
			if !slices.Contains(list[1], table) {
				return nil, api.Errorf(api.CodeConflict,
					"the databases differ: one has %s with the number of its rows, and the other has not; the app keeps the old one",
					table)
			}
		}
	}
	return here, nil
}

func linesOf(text string) []string {
	return slices.DeleteFunc(strings.Split(text, "\n"), func(line string) bool { return line == "" })
}

// CountRows returns the number of rows in the tables that SameTables returns.
func CountRows(tables []string) (sum int) {
	for _, table := range tables {
		n, err := strconv.Atoi(table[strings.LastIndexByte(table, '|')+1:])
		if err == nil {
			sum += n
		}
	}
	return sum
}
