package raftstore

import (
	"io"
	"slices"

	"github.com/hashicorp/raft"

	"slipway/raftstore/boltlog"
)

// receiver is a transport that prevents a replica from going back. If a leader has outdated information about this
// replica (answers got lost), it sends old data: entries from before the start of the log, and a snapshot that is
// older than what was applied here. Raft cannot compare such entries any more and rejects them. It then gets older and
// older ones, and at last the snapshot, which it installs. But everything that was applied is committed, the same on
// all replicas, and on disk here. So the receiver uses only the new part of what is sent.
type receiver struct {
	*heartbeats
	log *boltlog.Log
	out chan raft.RPC
}

// progress returns how far a replica is, and the members that it knows.
type progress interface {
	AppliedIndex() uint64
	CurrentTerm() uint64
	GetConfiguration() raft.ConfigurationFuture
}

func newReceiver(w *heartbeats, log *boltlog.Log) *receiver {
	return &receiver{heartbeats: w, log: log, out: make(chan raft.RPC)}
}

// Consumer returns the incoming requests.
func (r *receiver) Consumer() <-chan raft.RPC { return r.out }

// SetHeartbeatHandler ignores the handler, so that heartbeats arrive in the same way as everything else. Raft would
// call the handler outside its main goroutine. The first heartbeat of a new leader then raised the term while this
// replica, the previous leader, was writing its last entries. They got the new term, and could not be told from those
// of the new leader.
func (r *receiver) SetHeartbeatHandler(func(raft.RPC)) {}

// run passes requests to Raft until done is closed.
func (r *receiver) run(p progress, done <-chan struct{}) {
	for {
		select {
		case rpc := <-r.heartbeats.Consumer():
			switch cmd := rpc.Command.(type) {
			case *raft.AppendEntriesRequest:
				rpc.Command = limitCommit(r.fit(cmd, p.AppliedIndex()))
			case *raft.RequestVoteRequest:
				vote := *cmd
				vote.ID = r.voter(p, cmd.ID, cmd.LastLogTerm, cmd.LastLogIndex)
				rpc.Command = &vote
			case *raft.RequestPreVoteRequest:
				vote := *cmd
				vote.ID = r.voter(p, cmd.ID, cmd.LastLogTerm, cmd.LastLogIndex)
				rpc.Command = &vote
			case *raft.InstallSnapshotRequest:
				if cmd.LastLogIndex <= p.AppliedIndex() && cmd.Term == p.CurrentTerm() {
					go discardSnapshot(rpc, cmd.Term)
					continue
				}
			}
			select {
			case r.out <- rpc:
			case <-done:
				return
			}
		case <-done:
			return
		}
	}
}

// limitCommit limits the commit index of a request to the entries that it proves equal. Raft applies the leader's
// commit index to all entries in the log. But those after the request may come from another leader, which never had a
// majority for them. They would be applied here and nowhere else.
func limitCommit(a *raft.AppendEntriesRequest) *raft.AppendEntriesRequest {
	last := a.PrevLogEntry
	if n := len(a.Entries); n > 0 {
		last = a.Entries[n-1].Index
	}
	if a.LeaderCommitIndex <= last {
		return a
	}
	fits := *a
	fits.LeaderCommitIndex = last
	return &fits
}

// voter returns the ID that Raft sees for a candidate. Raft refuses candidates that have no vote in its configuration.
// But a candidate with a newer log may have got its vote in an entry that is missing here. If the other servers with
// that entry are gone, nobody could be elected, because this replica refuses the only possible leader. So such a
// candidate gets the ID of another voter.
func (r *receiver) voter(p progress, candidate []byte, term, index uint64) []byte {
	f := p.GetConfiguration()
	if f.Error() != nil {
		return candidate
	}
	var anyone []byte
	for _, s := range f.Configuration().Servers {
		if s.Suffrage != raft.Voter {
			continue
		}
		if s.ID == raft.ServerID(candidate) {
			return candidate
		}
		anyone = []byte(s.ID)
	}
	var own raft.Log
	last, err := r.log.LastIndex()
	if err != nil || r.log.GetLog(last, &own) != nil || term < own.Term || term == own.Term &&
		index <= last || anyone == nil {
		return candidate
	}
	return anyone
}

// discardSnapshot discards a snapshot that contains nothing new, and answers that it was installed.
func discardSnapshot(rpc raft.RPC, term uint64) {
	_, err := io.Copy(io.Discard, rpc.Reader) // the sender's next request follows it
	rpc.Respond(&raft.InstallSnapshotResponse{Term: term, Success: err == nil}, err)
}

// fit makes a request begin with the first entry of the log, if that was applied.
func (r *receiver) fit(a *raft.AppendEntriesRequest, applied uint64) *raft.AppendEntriesRequest {
	first, err := r.log.FirstIndex()
	if err != nil || len(a.Entries) == 0 || a.PrevLogEntry >= first || first > applied {
		return a
	}
	var e raft.Log
	if r.log.GetLog(first, &e) != nil {
		return a
	}
	fits := *a
	fits.PrevLogEntry, fits.PrevLogTerm = first, e.Term
	if at := slices.IndexFunc(a.Entries, func(e *raft.Log) bool { return e.Index > first }); at >= 0 {
		fits.Entries = a.Entries[at:]
	} else {
		fits.Entries = nil
	}
	return &fits
}

// startElection makes Raft start an election, as if the leader had transferred its leadership to this server.
func (s *Store) startElection() {
	answer := make(chan raft.RPCResponse, 1)
	rpc := raft.RPC{Command: &raft.TimeoutNowRequest{RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}},
		RespChan: answer}
	select {
	case s.incoming.out <- rpc:
		<-answer
	case <-s.closed:
	}
}
