package raftstore

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/hashicorp/raft"

	"slipway/api"
	"slipway/internal/durable"
	"slipway/raftstore/boltlog"
	"slipway/raftstore/state"
)

// RaftDir is the directory of the replica in the data directory of a server. It is used as Config.Dir.
const RaftDir = "raft"

// RestoreConfig configures RestoreDir.
type RestoreConfig struct {
	Dir        string // the data directory to create; it must not exist, or be empty
	File       string // the backup
	Passphrase string
	Self       Member // the only voter of the restored rack
	// Files are written to Dir in addition to those of the backup, by relative path. They replace files of the backup
	// with the same path.
	Files map[string][]byte
	// Change returns what to write for a file of the backup of a rack, by its ID; nil writes all as they are.
	Change func(rack, path string, b []byte) ([]byte, error)
}

// VerifyBackup reads a whole backup, as RestoreDir does before it writes anything. It checks that every byte is
// authentic and that the state can be read.
func VerifyBackup(file, passphrase string) (BackupInfo, error) {
	return openBackup(file, passphrase, contents{
		file: func(string, []byte) error { return nil },
		state: func(info BackupInfo, r io.Reader) error {
			s, err := state.Decode(r)
			if err != nil {
				return err
			}
			if got := s.View().Index(); got != info.Index {
				return damaged(fmt.Sprintf("its state ends at entry %d, not %d", got, info.Index))
			}
			return nil
		},
	})
}

func openBackup(file, passphrase string, c contents) (BackupInfo, error) {
	f, err := os.Open(file)
	if err != nil {
		return BackupInfo{}, fmt.Errorf("open backup: %w", err)
	}
	defer f.Close()
	info, err := readBackup(f, passphrase, c)
	if err != nil {
		return info, fmt.Errorf("backup %s: %w", file, err)
	}
	return info, nil
}

// RestoreDir creates the data directory of a server that starts as the only voter of the rack in the backup, with its
// whole state, in a new epoch. So servers of the original rack cannot talk to it. The whole backup is read before the
// first byte is written, and the directory appears complete or not at all.
func RestoreDir(cfg RestoreConfig) (BackupInfo, error) {
	if err := CheckEmpty(cfg.Dir); err != nil {
		return BackupInfo{}, err
	}
	for path := range cfg.Files {
		if err := checkBackupPath(path); err != nil {
			return BackupInfo{}, err
		}
	}
	info, err := VerifyBackup(cfg.File, cfg.Passphrase)
	if err != nil {
		return info, err
	}
	return info, stageDir(cfg.Dir, func(stage string) error { return cfg.unpack(stage, info.ClusterID) })
}

// unpack writes the contents of the backup of a rack, and the additional files.
func (cfg RestoreConfig) unpack(stage, rack string) error {
	_, err := openBackup(cfg.File, cfg.Passphrase, contents{
		file: func(path string, b []byte) (err error) {
			if cfg.Change != nil {
				if b, err = cfg.Change(rack, path, b); err != nil {
					return err
				}
			}
			return stageFile(stage, path, b)
		},
		state: func(info BackupInfo, r io.Reader) error {
			return stageRaft(filepath.Join(stage, RaftDir), cfg.Self, NewEpoch(info.Epoch), info, r)
		},
	})
	for path, b := range cfg.Files {
		if err == nil {
			err = stageFile(stage, path, b)
		}
	}
	return err
}

// stageDir creates a directory with what fill writes into another one, completely or not at all.
func stageDir(dir string, fill func(stage string) error) error {
	parent := filepath.Dir(filepath.Clean(dir))
	if err := os.MkdirAll(parent, 0o755); err != nil {
		return fmt.Errorf("restore: %w", err)
	}
	stage, err := os.MkdirTemp(parent, ".slipway-restore-*")
	if err != nil {
		return fmt.Errorf("restore: %w", err)
	}
	defer os.RemoveAll(stage)
	if err := fill(stage); err != nil {
		return err
	}
	if err := syncTree(stage); err != nil {
		return fmt.Errorf("restore: %w", err)
	}
	if err := syscall.Rename(stage, dir); err != nil { // unlike os.Rename it replaces an empty directory
		return fmt.Errorf("restore: %w", err)
	}
	return durable.SyncDir(parent)
}

// CheckEmpty returns an error if a directory contains anything.
func CheckEmpty(dir string) error {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("restore: %w", err)
	}
	if len(entries) > 0 {
		return api.Errorf(api.CodeConflict,
			"restore: %s is not empty (it has %q); restore to a new directory, or move this one away", dir, entries[0].Name())
	}
	return nil
}

// stageFile writes a file of the backup.
func stageFile(stage, path string, b []byte) error {
	full := filepath.Join(stage, filepath.FromSlash(path))
	if err := os.MkdirAll(filepath.Dir(full), 0o700); err != nil {
		return fmt.Errorf("restore: %w", err)
	}
	if err := durable.WriteFile(full, b); err != nil {
		return fmt.Errorf("restore: %w", err)
	}
	return nil
}

// stageRaft makes a replica whose only content is one snapshot.
func stageRaft(dir string, self Member, epoch string, info BackupInfo, r io.Reader) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return fmt.Errorf("restore: %w", err)
	}
	if err := SetEpoch(dir, epoch); err != nil {
		return err
	}
	log, err := boltlog.Open(filepath.Join(dir, LogFile))
	if err != nil {
		return err
	}
	// This is Raft's own key. Terms continue after those of the original rack.
	err = log.SetUint64([]byte("CurrentTerm"), info.Term)
	if again := log.Close(); err == nil {
		err = again
	}
	if err != nil {
		return fmt.Errorf("restore: %w", err)
	}
	snaps, err := raft.NewFileSnapshotStoreWithLogger(dir, snapshotsKept, raftLogger(nil))
	if err != nil {
		return fmt.Errorf("restore: %w", err)
	}
	_, transport := raft.NewInmemTransport(raft.ServerAddress(self.Addr))
	sink, err := snaps.Create(raft.SnapshotVersionMax, info.Index+historyGap, info.Term, self.soleVoter(), 1, transport)
	if err != nil {
		return fmt.Errorf("restore: %w", err)
	}
	sum := sha256.New()
	if _, err = io.Copy(io.MultiWriter(sink, sum), r); err == nil {
		_, err = sink.Write(sum.Sum(nil))
	}
	if err != nil {
		sink.Cancel()
		return fmt.Errorf("restore: %w", err)
	}
	return sink.Close()
}

// syncTree syncs every directory of a tree. The files are synced already.
func syncTree(root string) error {
	return filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.IsDir() {
			return err
		}
		return durable.SyncDir(path)
	})
}
