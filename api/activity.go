package api

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Activity is what a database does now, by its own statistics.
type Activity struct {
	// Connections is how many clients it has, without the one that asks. ConnectionsMax is its limit.
	Connections    int `json:"connections"`
	ConnectionsMax int `json:"connections_max"`
	// Poolers has the copies of its pooler. Services reach their limit before ConnectionsMax.
	Poolers []PoolerUsage `json:"poolers,omitempty"`
	// DataMemory is nil unless it is a Redis or Valkey server with a memory limit.
	DataMemory *DataMemory `json:"data_memory,omitempty"`
	// Sessions are its clients: those that hold others up come first, and then the longest transactions.
	Sessions []DatabaseSession `json:"sessions"`
	// Queries are those that have taken the most time since the server began to count, the most expensive first.
	Queries []QueryCost `json:"queries"`
	// Notes say what the server does not tell, and how to change that.
	Notes []string `json:"notes,omitempty"`
}

// DatabaseSession is one connection to a database.
type DatabaseSession struct {
	ID   uint64 `json:"id"`
	User string `json:"user,omitempty"`
	// Addr is where it comes from. Client is the service and the process with that address, or else the address.
	Addr   string `json:"addr,omitempty"`
	Client string `json:"client,omitempty"`
	// State is in the words of the server, and "idle" for one that has neither a statement nor a transaction.
	State string `json:"state"`
	// Age is that of its transaction, or else of its statement.
	Age time.Duration `json:"age"`
	// WaitsFor are the sessions that hold a lock which it needs. Blocks is how many wait for this one.
	WaitsFor []uint64 `json:"waits_for,omitempty"`
	Blocks   int      `json:"blocks,omitempty"`
	Query    string   `json:"query,omitempty"`
}

// Idle reports whether a session has neither a statement nor a transaction.
func (s *DatabaseSession) Idle() bool { return s.State == "idle" && s.Blocks == 0 }

// Locks says in a few words for whom a session waits, and how many wait for it; "" if none does.
func (s *DatabaseSession) Locks() string {
	var words []string
	if len(s.WaitsFor) > 0 {
		words = append(words, "waits for "+strings.Trim(fmt.Sprint(s.WaitsFor), "[]"))
	}
	if s.Blocks > 0 {
		words = append(words, fmt.Sprint("blocks ", s.Blocks))
	}
	return strings.Join(words, ", ")
}

// QueryCost is what all runs of one query have taken.
type QueryCost struct {
	Query string        `json:"query"`
	Calls int64         `json:"calls"`
	Total time.Duration `json:"total"`
}

// Mean returns what one run takes on average.
func (q QueryCost) Mean() time.Duration { return q.Total / time.Duration(max(1, q.Calls)) }

// ClientCount is how many sessions one client has.
type ClientCount struct {
	Client            string
	Connections, Idle int
}

// Clients returns who has the sessions, those with the most first.
func (a *Activity) Clients() (all []ClientCount) {
	at := map[string]int{}
	for _, s := range a.Sessions {
		if _, known := at[s.Client]; !known {
			at[s.Client] = len(all)
			all = append(all, ClientCount{Client: s.Client})
		}
		all[at[s.Client]].Connections++
		if s.Idle() {
			all[at[s.Client]].Idle++
		}
	}
	slices.SortStableFunc(all, func(a, b ClientCount) int { return cmp.Compare(b.Connections, a.Connections) })
	return all
}

// Busy returns the first sessions that are not idle, up to a limit.
func (a *Activity) Busy(limit int) []DatabaseSession {
	busy := slices.DeleteFunc(slices.Clone(a.Sessions), func(s DatabaseSession) bool { return s.Idle() })
	return busy[:min(limit, len(busy))]
}

// ParseActivity reads lines whose fields are separated by tabs. Times are in microseconds. It leaves out other lines.
//
//	limit   CONNECTIONS MAX
//	memory  BYTES MAX POLICY
//	session ID USER ADDRESS STATE AGE QUERY
//	waits   ID HOLDER
//	query   CALLS TOTAL QUERY
//	note    TEXT
func ParseActivity(text string) Activity {
	a, waits := Activity{Sessions: []DatabaseSession{}, Queries: []QueryCost{}}, map[uint64][]uint64{}
	for line := range strings.Lines(text) {
		switch f := strings.Split(strings.TrimSuffix(line, "\n"), "\t"); {
		case f[0] == "limit" && len(f) == 3:
			a.Connections, a.ConnectionsMax = int(counted(f[1])), int(counted(f[2]))
		case f[0] == "memory" && len(f) == 4 && counted(f[2]) > 0:
			a.DataMemory = &DataMemory{Used: Bytes(counted(f[1])), Max: Bytes(counted(f[2])), Policy: f[3]}
		case f[0] == "session" && len(f) == 7:
			a.Sessions = append(a.Sessions, DatabaseSession{
				ID: uint64(counted(f[1])), User: f[2], Addr: f[3], Client: cmp.Or(f[3], "local"), State: f[4],
				Age: microseconds(f[5]), Query: f[6],
			})
		case f[0] == "waits" && len(f) == 3:
			id := uint64(counted(f[1]))
			waits[id] = append(waits[id], uint64(counted(f[2])))
		case f[0] == "query" && len(f) == 4:
			a.Queries = append(a.Queries, QueryCost{Calls: counted(f[1]), Total: microseconds(f[2]), Query: f[3]})
		case f[0] == "note" && len(f) == 2:
			a.Notes = append(a.Notes, f[1])
		}
	}
	a.addWaits(waits)
	slices.SortStableFunc(a.Sessions, func(s, t DatabaseSession) int {
		return cmp.Or(cmp.Compare(t.Blocks, s.Blocks), cmp.Compare(t.Age, s.Age))
	})
	slices.SortStableFunc(a.Queries, func(q, r QueryCost) int { return cmp.Compare(r.Total, q.Total) })
	return a
}

// addWaits tells the sessions for whom they wait, and how many wait for them.
func (a *Activity) addWaits(waits map[uint64][]uint64) {
	blocks := map[uint64]int{}
	for i := range a.Sessions {
		s := &a.Sessions[i]
		s.WaitsFor = slices.Compact(slices.Sorted(slices.Values(waits[s.ID])))
		for _, holder := range s.WaitsFor {
			blocks[holder]++
		}
	}
	for i := range a.Sessions {
		a.Sessions[i].Blocks = blocks[a.Sessions[i].ID]
	}
}

// counted reads a number that is not negative; 0 for anything else.
func counted(text string) int64 {
	n, _ := strconv.ParseUint(text, 10, 53) // a larger one gives the largest, which still fits a duration
	return int64(n)
}

func microseconds(text string) time.Duration { return time.Duration(counted(text)) * time.Microsecond }

// ExitFull is the exit code of ResourceInfo.Connections if the database has no connection left for that command.
const ExitFull = 75
