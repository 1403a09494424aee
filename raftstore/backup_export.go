package raftstore

import (
	"context"
	"io"
	"path/filepath"

	"slipway/raftstore/state"
)

// Export writes a view of this store and extra files as Backup does, but in plain text. The caller encrypts it.
func (s *Store) Export(ctx context.Context, w io.Writer, view *state.View, extra map[string][]byte) error {
	info, err := s.describe(view, extra)
	if err != nil {
		return err
	}
	return writeContents(ctx, w, info, extra, view)
}

// Exported is what Export wrote.
type Exported struct {
	Info  BackupInfo
	Files map[string][]byte
	// State may be changed before it is installed.
	State *state.State
}

// ReadExport reads what Export wrote.
func ReadExport(r io.Reader) (e Exported, err error) {
	e.Files = map[string][]byte{}
	e.Info, err = readContents(r, contents{
		file: func(path string, b []byte) error {
			e.Files[path] = b
			return nil
		},
		state: func(_ BackupInfo, r io.Reader) (err error) {
			e.State, err = state.Decode(r)
			return err
		},
	})
	return e, err
}

// Install creates a data directory as RestoreDir does, with the state and in a given epoch. fill adds everything else
// to the directory, which still has another name then.
func (e Exported) Install(dir string, self Member, epoch string, fill func(stage string) error) error {
	return stageDir(dir, func(stage string) error {
		if err := fill(stage); err != nil {
			return err
		}
		view, info := e.State.View(), e.Info
		info.Index = view.Index()
		r, w := io.Pipe()
		defer r.Close()
		go func() { w.CloseWithError(view.Encode(w)) }()
		return stageRaft(filepath.Join(stage, RaftDir), self, epoch, info, r)
	})
}
