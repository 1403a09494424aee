package server

import (
	"context"
	"crypto/sha256"
	"path/filepath"
	"time"

	"slipway/raftstore"
	"slipway/raftstore/keyring"
	"slipway/raftstore/state"
	"slipway/server/bucket"
	"slipway/server/control"
	"slipway/server/vault"
)

// vaultDir is the directory of the vault in the data directory.
const vaultDir = "vault"

// vaultKey returns the key of the vault. It does not change when the keyring is rotated.
func vaultKey(keys *keyring.Keyring) vault.Key {
	return sha256.Sum256([]byte(keys.Digest([]byte("\x00the key of the vault"))))
}

func (s *Server) openVault() (*vault.Store, error) {
	return vault.New(vault.Config{
		Dir: filepath.Join(s.cfg.Dir, vaultDir), Key: vaultKey(s.keyring), Term: s.store.Term, Peers: s.vaultPeers,
		Client: s.asking, Folders: s.vaultFolders, Log: s.cfg.Log,
	})
}

// vaultPeers returns the other members of the rack. One whose record has not arrived yet counts, and cannot be reached.
func (s *Server) vaultPeers() (peers []vault.Peer, err error) {
	members, err := s.store.Members()
	for _, m := range members {
		if m.ID == s.identity.Name().ID {
			continue
		}
		p := vault.Peer{Name: m.ID, Voter: m.Voter}
		if known, ok := s.store.View().Server(m.ID); ok {
			p.Name, p.URL = known.Called(), "https://"+known.Registry
		}
		peers = append(peers, p)
	}
	return peers, err
}

// vaultFolders returns where the bucket has the files of the vault.
func (s *Server) vaultFolders() ([]bucket.Folder, error) {
	v := s.store.View()
	at, ok := v.BackupStore()
	if !ok {
		return nil, nil
	}
	epoch, err := raftstore.Epoch(raftDir(s.cfg))
	if err != nil {
		return nil, err
	}
	client, err := s.openBucket(at)
	return []bucket.Folder{{Client: client, Prefix: v.Rack().ClusterID + "/_" + epoch + "/vault/"}}, err
}

// mirrorVault copies the vault to the bucket that the rack has, until ctx ends.
func (s *Server) mirrorVault(ctx context.Context) error {
	for ctx.Err() == nil {
		v := s.store.View()
		at, _ := v.BackupStore()
		same, changed := context.WithCancel(ctx)
		go func() {
			defer changed()
			for now, err := at, error(nil); now == at; now, _ = v.BackupStore() {
				if v, err = s.store.Next(same, v.Index()); err != nil {
					return
				}
			}
		}()
		if folders, err := s.vaultFolders(); err == nil && len(folders) > 0 {
			s.vault.NewMirror(folders[0], time.Now).Run(same)
		}
		<-same.Done()
	}
	return nil
}

// openedBucket is a client with the settings that it was made from.
type openedBucket struct {
	at     *state.BackupStore
	client *bucket.Client
}

// openBucket returns a client of a bucket. The last one is used again, with its connections.
func (s *Server) openBucket(at *state.BackupStore) (*bucket.Client, error) {
	if last := s.bucket.Load(); last != nil && last.at == at {
		return last.client, nil
	}
	secret, err := control.NewSecrets(s.keyring).Store(at)
	if err != nil {
		return nil, err
	}
	client, err := bucket.Open(at.Info(), secret)
	if err == nil {
		s.bucket.Store(&openedBucket{at, client})
	}
	return client, err
}
