package raftstore

import (
	"bytes"
	"io"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"slipway/raftstore/codec"
	"slipway/raftstore/state"
)

// TestAnOfferFromBeforeTheLog: a follower has deleted the beginning of its log, and a new leader does not know how far
// the follower is. So it sends entries, and a snapshot, from before the log. The follower accepts them, but only uses
// what is new.
func TestAnOfferFromBeforeTheLog(t *testing.T) {
	c := newCluster(t, "s1", "s2", "s3")
	c.tune = func(conf *raft.Config) {
		fast(conf)
		conf.TrailingLogs = 5
	}
	c.start("s1", "s2", "s3")
	c.create("a", 30)
	lead := c.leader()
	var id string
	for other := range c.stores {
		if other != lead {
			id = other
		}
	}
	var entries []*raft.Log // as the leader has them
	leading := c.stores[lead]
	for i := uint64(1); i <= leading.raft.LastIndex(); i++ {
		var e raft.Log
		if err := leading.log.GetLog(i, &e); err != nil {
			t.Fatal(err)
		}
		entries = append(entries, &e)
	}
	s := c.stores[id]
	wait(t, "all entries on the follower", func() bool { return s.raft.AppliedIndex() >= entries[len(entries)-1].Index })
	if err := s.Snapshot(); err != nil {
		t.Fatal(err)
	}
	first, err := s.log.FirstIndex()
	if err != nil || first < 20 {
		t.Fatalf("the log begins at %d, %v", first, err)
	}
	term := s.raft.CurrentTerm()
	c.stop(lead)
	_, link := raft.NewInmemTransport("another leader")
	link.Connect(raft.ServerAddress(id), c.links[id])
	for name, offer := range map[string][]*raft.Log{"all": entries[10:], "some that it has cut off": entries[10:15]} {
		request := &raft.AppendEntriesRequest{
			RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(lead), Addr: []byte(lead)},
			Term:      term + 1000, PrevLogEntry: entries[9].Index, PrevLogTerm: entries[9].Term, Entries: offer,
		}
		var reply raft.AppendEntriesResponse
		if err := link.AppendEntries(raft.ServerID(id), raft.ServerAddress(id), request, &reply); err != nil || !reply.Success {
			t.Errorf("%s: %+v, %v", name, reply, err)
		}
		if request.PrevLogEntry != entries[9].Index || len(request.Entries) != len(offer) {
			t.Errorf("%s: the sender's request is another than before", name)
		}
	}
	old := &raft.InstallSnapshotRequest{
		RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(lead), Addr: []byte(lead)}, SnapshotVersion: 1,
		Term: term + 1000, LastLogIndex: 10, LastLogTerm: entries[9].Term, Size: 5,
	}
	data := strings.NewReader("a view")
	var reply raft.InstallSnapshotResponse
	if err := link.InstallSnapshot(raft.ServerID(id), raft.ServerAddress(id), old, &reply, data); err != nil || !reply.Success || data.Len() > 0 {
		t.Errorf("a snapshot with nothing new: %+v, %v, %d bytes are left", reply, err, data.Len())
	}
	if n := len(apps(s)); n != 30 {
		t.Errorf("%d apps", n)
	}
	if last := s.raft.LastIndex(); last < entries[len(entries)-1].Index {
		t.Errorf("the log ends at %d", last)
	}
}

// TestOnlyWhatWasAppliedIsTakenForGranted: the receiver only skips entries that were applied here. Others may not be
// committed, and then differ from those of the leader.
func TestOnlyWhatWasAppliedIsTakenForGranted(t *testing.T) {
	c := newCluster(t, "s1")
	log, _ := c.files("s1")
	defer log.Close()
	if err := log.StoreLogs([]*raft.Log{{Index: 2, Term: 1}, {Index: 3, Term: 1}}); err != nil {
		t.Fatal(err)
	}
	if err := log.DeleteRange(1, 1); err != nil {
		t.Fatal(err)
	}
	r := newReceiver(newHeartbeats(c.links["s1"]), log)
	offer := &raft.AppendEntriesRequest{Term: 2, PrevLogEntry: 1, PrevLogTerm: 1, Entries: []*raft.Log{{Index: 2, Term: 2}}}
	if got := r.fit(offer, 1); got != offer {
		t.Errorf("it became %+v", got)
	}
	if got := r.fit(offer, 2); got.PrevLogEntry != 2 || got.PrevLogTerm != 1 || len(got.Entries) != 0 {
		t.Errorf("once entry 2 was applied, it became %+v", got)
	}
}

// TestAnOlderSnapshotIsNotTaken: a replica refuses a snapshot that is older than its state.
func TestAnOlderSnapshotIsNotTaken(t *testing.T) {
	m := &fsm{state: state.New(), publish: func(*state.View, []state.Result) {}}
	m.state.Apply(5, createApp("a"))
	var older bytes.Buffer
	sink := &memorySink{Buffer: &older}
	if err := (snapshot{m.state.View()}).Persist(sink); err != nil {
		t.Fatal(err)
	}
	m.state.Apply(6, createApp("b"))
	if err := m.Restore(io.NopCloser(&older)); err == nil || !strings.Contains(err.Error(), "it is of index 5, this replica has applied 6") {
		t.Errorf("an older snapshot: %v", err)
	}
	if _, there := m.state.View().App("b"); !there {
		t.Error("app b is gone")
	}
}

// memorySink is a snapshot in memory.
type memorySink struct{ *bytes.Buffer }

func (memorySink) Close() error  { return nil }
func (memorySink) Cancel() error { return nil }
func (memorySink) ID() string    { return "memory" }

// TestOnlyWhatIsOfferedIsCommitted: a follower has an entry that never had a majority. A new leader, which will replace
// this entry, first sends a request that ends before it, with a higher commit index. The follower must not commit the
// entry.
func TestOnlyWhatIsOfferedIsCommitted(t *testing.T) {
	c := newCluster(t, "s1", "s2", "s3")
	c.start("s1", "s2", "s3")
	c.create("a", 3)
	lead := c.leader()
	s, id := c.stores[lead], ""
	for other := range c.stores {
		if other != lead {
			s, id = c.stores[other], other
		}
	}
	wait(t, "the apps on the follower", func() bool { return len(apps(s)) == 3 })
	var last raft.Log
	if err := s.log.GetLog(s.raft.LastIndex(), &last); err != nil {
		t.Fatal(err)
	}
	term := s.raft.CurrentTerm()
	c.stop(lead)
	_, link := raft.NewInmemTransport("another leader")
	link.Connect(raft.ServerAddress(id), c.links[id])
	offer := func(a raft.AppendEntriesRequest) {
		t.Helper()
		a.RPCHeader = raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(lead), Addr: []byte(lead)}
		var reply raft.AppendEntriesResponse
		if err := link.AppendEntries(raft.ServerID(id), raft.ServerAddress(id), &a, &reply); err != nil || !reply.Success {
			t.Fatalf("%+v, %v", reply, err)
		}
	}
	ghost, err := codec.Encode([]state.Entry{createApp("ghost")})
	if err != nil {
		t.Fatal(err)
	}
	offer(raft.AppendEntriesRequest{
		Term: term + 1000, PrevLogEntry: last.Index, PrevLogTerm: last.Term,
		Entries: []*raft.Log{{Index: last.Index + 1, Term: term + 1000, Type: raft.LogCommand, Data: ghost}},
	})
	offer(raft.AppendEntriesRequest{Term: term + 2000, PrevLogEntry: last.Index, PrevLogTerm: last.Term, LeaderCommitIndex: last.Index + 5})
	if at := s.raft.CommitIndex(); at > last.Index || len(apps(s)) != 3 {
		t.Errorf("the follower has committed up to %d of %d: %q", at, last.Index, apps(s))
	}
}

// TestANewVoterCanLead: a new voter can be elected even if the only other server that is left does not know yet that it
// has a vote.
func TestANewVoterCanLead(t *testing.T) {
	c := newCluster(t, "s1", "s2", "s3")
	log, _ := c.files("s1")
	defer log.Close()
	if err := log.StoreLogs([]*raft.Log{{Index: 1, Term: 1}, {Index: 2, Term: 3}}); err != nil {
		t.Fatal(err)
	}
	r := newReceiver(newHeartbeats(c.links["s1"]), log)
	known := members{{ID: "s1", Suffrage: raft.Voter}, {ID: "s2", Suffrage: raft.Nonvoter}}
	for name, v := range map[string]struct {
		candidate   string
		term, index uint64
		as          string
	}{
		"a voter":                {"s1", 1, 1, "s1"},
		"a new one, newer log":   {"s2", 3, 3, "s1"},
		"a new one, newer term":  {"s2", 4, 1, "s1"},
		"unknown, newer log":     {"s3", 3, 3, "s1"},
		"no voter, the same log": {"s2", 3, 2, "s2"},
		"no voter, an older log": {"s2", 1, 9, "s2"},
		"was removed, older log": {"s3", 2, 9, "s3"},
	} {
		if got := r.voter(known, []byte(v.candidate), v.term, v.index); string(got) != v.as {
			t.Errorf("%s: %s is taken for %s, want %s", name, v.candidate, got, v.as)
		}
	}
}

// members are the members that a replica knows.
type members []raft.Server

func (members) AppliedIndex() uint64                         { return 0 }
func (members) CurrentTerm() uint64                          { return 0 }
func (m members) GetConfiguration() raft.ConfigurationFuture { return m }
func (members) Error() error                                 { return nil }
func (members) Index() uint64                                { return 0 }
func (m members) Configuration() raft.Configuration          { return raft.Configuration{Servers: m} }

// TestHeartbeatsTakeTheirTurn: heartbeats arrive in the same way as everything else. Otherwise they could change the
// term outside Raft's main goroutine.
func TestHeartbeatsTakeTheirTurn(t *testing.T) {
	c := newCluster(t, "s1")
	log, _ := c.files("s1")
	defer log.Close()
	quick := &shortcut{Transport: c.links["s1"]}
	newReceiver(newHeartbeats(quick), log).SetHeartbeatHandler(func(raft.RPC) {})
	if quick.taken {
		t.Error("the transport hands heartbeats past the others")
	}
}

// shortcut is a transport that can pass heartbeats to a separate handler.
type shortcut struct {
	raft.Transport
	taken bool
}

func (s *shortcut) SetHeartbeatHandler(func(raft.RPC)) { s.taken = true }
