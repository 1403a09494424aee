package server

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"slipway/api"
	"slipway/api/machine"
	"slipway/internal/damage"
	"slipway/raftstore"
	"slipway/raftstore/state"
	"slipway/server/term"
)

// IdentityDir returns the directory with the identity of a server, for machine.LocalServer.
func IdentityDir(data string) string { return filepath.Join(data, machineDir) }

// repairFiles checks the data directory before anything in it is used, and rebuilds what can be rebuilt.
func (s *Server) repairFiles(ctx context.Context) error {
	if !raftstore.HasState(raftDir(s.cfg)) {
		return nil // see checkState
	}
	err := raftstore.Verify(raftDir(s.cfg), s.repairs)
	if found := damage.Of(err); found != nil {
		return api.Errorf(api.CodeConflict, "%w; %s", found, logAdvice(s.cfg))
	}
	if err != nil {
		return err
	}
	_, err = machine.Open(IdentityDir(s.cfg.Dir))
	if errors.Is(err, machine.ErrDamaged) || api.CodeOf(err) == api.CodeNotFound {
		return s.rebuildIdentity(ctx, err)
	}
	return nil
}

// logAdvice says how to repair a server whose log is damaged.
func logAdvice(cfg Config) string {
	return fmt.Sprintf("if the rack has other servers, remove this one (slipway rack servers remove), empty %[1]s and "+
		"join it again; otherwise restore a backup, or stop this server and keep all changes that can still be read with: "+
		"slipwayd recover --survivor --dir %[1]s --raft-addr %[2]s", cfg.Dir, cfg.RaftAddr)
}

// rebuildIdentity signs a new certificate for the only server of a rack. One of several cannot tell for certain which
// of them it is, so openIdentity refuses it.
func (s *Server) rebuildIdentity(ctx context.Context, cause error) error {
	v, err := raftstore.ReadState(raftDir(s.cfg))
	if err != nil {
		return errors.Join(cause, err)
	}
	all, self := slices.Collect(v.Servers()), s.cfg.serverRecord("")
	if len(all) != 1 || all[0].Raft != self.Raft && all[0].Name != self.Name {
		return nil
	}
	var restored api.Server
	doc, _ := os.ReadFile(filepath.Join(s.cfg.Dir, selfFile)) // most servers have none
	if json.Unmarshal(doc, &restored) == nil && restored.ID != all[0].ID {
		return nil // the state still names the server of the backup, see restoreIdentity
	}
	dir := IdentityDir(s.cfg.Dir)
	if err := damage.SetAside(filepath.Join(dir, machine.IdentityFile)); err != nil {
		return err
	}
	if _, _, err := signIdentity(ctx, s.cfg, dir, v, all[0].ID); err != nil {
		return err
	}
	s.repairs.Add("the server has signed a new certificate for itself: %v", cause)
	return nil
}

// recordRepairs turns the repairs of this server into events, when it first leads. A term can end before it learns that
// its proposal was applied, so each repair has a request ID that makes the next term's attempt harmless.
func (s *Server) recordRepairs(ctx context.Context) error {
	all, _ := s.repairs.List()
	for _, repair := range all[s.repairsRecorded:] {
		entry := s.entry(state.RecordRepairs{Server: s.identity.Name().ID, Repairs: []api.Repair{repair}})
		entry.Request = api.RequestID("repair/" + repair.ID)
		if err := term.Tell(ctx, s.store, entry); err != nil {
			s.cfg.Log.Warn("repairs not recorded as events", "err", err)
			return nil
		}
		s.repairsRecorded++
	}
	return nil
}

// snapshotAlone takes a snapshot after the only server of a rack has restarted. The journal begins anew with each
// start, so the two together can replace a damaged raft.db.
func (s *Server) snapshotAlone(context.Context) error {
	if !s.restarted || s.store.Servers() != 1 {
		return nil
	}
	if err := s.store.Snapshot(); err != nil {
		s.cfg.Log.Warn("no snapshot taken after the start", "err", err)
	}
	return nil
}

// checkReissue returns an error unless a caller may get a certificate for a node, see machine.LocalServer. Only servers
// may, and they hold the CA's key anyway.
func (s *Server) checkReissue(ctx context.Context, caller, wanted machine.Name) error {
	if caller.Role != machine.RoleServer || wanted.Role != machine.RoleAgent || wanted.Cluster != caller.Cluster {
		return api.Errorf(api.CodeDenied, "%s may not ask for the certificate of %s", caller, wanted)
	}
	// A server that was removed together with the node hears from no leader, and knows of neither removal.
	if s.leaderID() == "" || s.store.IsLeader() && s.store.Barrier(ctx) != nil {
		return api.Errorf(api.CodeUnavailable, "the rack has no leader")
	}
	if _, known := s.store.View().Node(api.NodeID(wanted.ID)); !known {
		return api.Errorf(api.CodeDenied, "node %s was removed from the rack, or never belonged to it; "+
			"the machine can only join as a new node", wanted.ID)
	}
	return nil
}
