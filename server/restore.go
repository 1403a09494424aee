package server

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"slipway/api"
	"slipway/api/machine"
	"slipway/raftstore"
	"slipway/raftstore/keyring"
	"slipway/raftstore/state"
	"slipway/server/term"
)

// selfFile describes this server in a restored data directory. Its first start uses it to create the certificate.
const selfFile = "restored.json"

// Backup writes everything that is needed to restore the rack, encrypted with a passphrase: its state and the servers'
// keyring. Images are not included.
func (s *Server) Backup(ctx context.Context, w io.Writer, passphrase string) error {
	keys, err := s.keyring.Export()
	if err != nil {
		return err
	}
	return s.store.Backup(ctx, w, passphrase, map[string][]byte{keyring.File: keys})
}

// Restore creates the data directory of the first server of a rack from a backup. cfg has its path, and the addresses
// where other machines will reach the server. The old servers and agents have to connect to it first: agents with
// --join, servers by joining again.
func Restore(ctx context.Context, cfg Config, file, passphrase string) (raftstore.BackupInfo, error) {
	if err := cfg.reachable(); err != nil {
		return raftstore.BackupInfo{}, err
	}
	id := newID()
	self, err := json.Marshal(cfg.serverRecord(id))
	if err != nil {
		return raftstore.BackupInfo{}, fmt.Errorf("restore: %w", err)
	}
	return raftstore.RestoreDir(raftstore.RestoreConfig{
		Dir: cfg.Dir, File: file, Passphrase: passphrase, Self: raftstore.Member{ID: id, Addr: cfg.RaftAddr},
		Files:  map[string][]byte{selfFile: self},
		Change: cfg.disk().Restored(ctx),
	})
}

// Recover makes this server the only one of its rack, when most of the others are lost for good. If they come back,
// they cannot take part any more.
func Recover(cfg Config) (raftstore.Recovered, error) {
	id, err := machine.Open(filepath.Join(cfg.Dir, machineDir))
	if err != nil {
		return raftstore.Recovered{}, err
	}
	if ip := hostIP(cfg.RaftAddr); ip != nil && ip.IsUnspecified() {
		return raftstore.Recovered{}, api.Errorf(api.CodeInvalid,
			"--raft-addr %q is no address that the other servers can reach; use --advertise %s", cfg.RaftAddr, ownIP(nil))
	}
	return raftstore.Recover(raftDir(cfg), raftstore.Member{ID: id.Name().ID, Addr: cfg.RaftAddr})
}

// NewestEntry returns the term and the index of the newest entry in the log of a server that does not run.
func NewestEntry(cfg Config) (term, index uint64, err error) {
	return raftstore.NewestEntry(raftDir(cfg))
}

// restoreIdentity creates the certificate of a server that was restored from a backup. The CA is in the state,
// and the keyring decrypts it.
func restoreIdentity(ctx context.Context, cfg Config, dir string) (*machine.Identity, *keyring.Keyring, error) {
	doc, err := os.ReadFile(filepath.Join(cfg.Dir, selfFile))
	if err != nil {
		return nil, nil, api.Errorf(api.CodeConflict,
			"%s holds the state of a rack but no certificate of this server; restore it from a backup, or empty it and join again", cfg.Dir)
	}
	var self api.Server
	if err := json.Unmarshal(doc, &self); err != nil {
		return nil, nil, fmt.Errorf("read who this server is: %w", err)
	}
	v, err := raftstore.ReadSnapshot(raftDir(cfg))
	if err != nil {
		return nil, nil, err
	}
	return signIdentity(ctx, cfg, dir, v, self.ID)
}

// signIdentity creates the certificate of a server with the CA in a state, and stores it in dir.
func signIdentity(
	ctx context.Context, cfg Config, dir string, v *state.View, server string,
) (*machine.Identity, *keyring.Keyring, error) {
	keys, err := cfg.disk().Open(ctx, v.Rack().ClusterID)
	if err != nil {
		return nil, nil, err
	}
	signer := &authority{view: func() *state.View { return v }, keyring: keys, life: cfg.certificateLife()}
	key, request, err := machine.NewRequest()
	if err != nil {
		return nil, nil, err
	}
	cert, err := signer.certify(machine.Name{Cluster: v.Rack().ClusterID, Role: machine.RoleServer, ID: server},
		machine.ServerHosts(cfg.GRPCAddr, cfg.HTTPAddr), request)
	if err != nil {
		return nil, nil, err
	}
	id, err := machine.Keep(dir, key, cert.Chain, cert.Trust)
	return id, keys, err
}

// removeLostServers deletes the records of servers that are not members: a recovery or a restore has left them behind.
func (s *Server) removeLostServers(ctx context.Context) error {
	members, err := s.store.Members()
	if err != nil {
		return err
	}
	known := map[string]bool{}
	for _, m := range members {
		known[m.ID] = true
	}
	for one := range s.store.View().Servers() {
		if known[one.ID] {
			continue
		}
		if err := term.Tell(ctx, s.store,
			state.Entry{At: time.Now(), Actor: "rack", Command: state.RemoveServer{ID: one.ID}}); err != nil {
			return err
		}
	}
	return nil
}
