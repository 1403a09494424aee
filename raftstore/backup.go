package raftstore

import (
	"bufio"
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
)

// The encrypted content of a backup is a list of sections. Each has a name and blocks, all preceded by their length as
// a varint. An empty block ends a section, and an empty name ends the backup. The sections are BackupInfo as JSON, the
// files, and the state in the format of a snapshot.
const (
	sectionInfo  = "info"
	sectionFile  = "file/"
	sectionState = "state"
	blockSize    = 64 << 10
	nameMax      = 1024
	fileSizeMax  = 1 << 20 // of one extra file
)

// BackupInfo describes a backup.
type BackupInfo struct {
	Rack      string    `json:"rack"`
	ClusterID string    `json:"cluster_id"`
	Epoch     string    `json:"epoch"` // of the rack that was backed up
	Index     uint64    `json:"index"` // of the last entry that it contains
	Term      uint64    `json:"term"`
	Created   time.Time `json:"created"`
	Server    string    `json:"server"` // that made it
	// Confirmed means that everything that was acknowledged before Created is included. It is false for a backup from
	// a server that is not the leader, which only has what that server had.
	Confirmed bool     `json:"confirmed"`
	Files     []string `json:"files"` // paths of the extra files
}

// Backup writes the state and extra files, by slash-separated relative paths, to w. All of it is encrypted with a key
// derived from the passphrase. The state is streamed while the rack continues to run. extra is for the keyring and the
// CA, without which the state is useless.
func (s *Store) Backup(ctx context.Context, w io.Writer, passphrase string, extra map[string][]byte) error {
	view, err := s.Linearizable(ctx)
	confirmed := err == nil
	if err != nil {
		view = s.View()
	}
	info, err := s.describe(view, extra)
	if err != nil {
		return err
	}
	info.Confirmed = confirmed
	return writeBackup(ctx, w, passphrase, cmp.Or(s.cfg.sealCost, sealCost), info, extra, view)
}

// describe checks the extra files of a backup, and returns its description.
func (s *Store) describe(view *state.View, extra map[string][]byte) (BackupInfo, error) {
	for path, b := range extra {
		if err := checkBackupPath(path); err != nil {
			return BackupInfo{}, err
		}
		if len(b) > fileSizeMax {
			return BackupInfo{}, api.Errorf(api.CodeInvalid, "backup: file %q has %s, the limit is %s", path,
				api.Bytes(len(b)), api.Bytes(fileSizeMax))
		}
	}
	epoch, err := Epoch(s.cfg.Dir)
	return BackupInfo{
		Rack: view.Rack().Name, ClusterID: view.Rack().ClusterID, Epoch: epoch, Index: view.Index(),
		Term:    max(1, s.raft.CurrentTerm()),
		Created: time.Now().UTC(), Server: s.cfg.ID, Files: slices.Sorted(maps.Keys(extra)),
	}, err
}

// writeBackup writes one encrypted backup.
func writeBackup(
	ctx context.Context, w io.Writer, passphrase string, cost int, info BackupInfo,
	extra map[string][]byte, view *state.View,
) error {
	seal, err := newSealer(w, passphrase, cost)
	if err != nil {
		return err
	}
	if err = writeContents(ctx, seal, info, extra, view); err == nil {
		err = seal.Close()
	}
	if err != nil {
		return fmt.Errorf("back up rack %q: %w", info.Rack, err)
	}
	return nil
}

// writeContents writes the sections of a backup.
func writeContents(ctx context.Context, w io.Writer, info BackupInfo, extra map[string][]byte, view *state.View) error {
	out := bufio.NewWriterSize(writerFunc(func(p []byte) (int, error) {
		if ctx.Err() != nil {
			return 0, context.Cause(ctx)
		}
		return w.Write(p)
	}), chunkSize)
	doc, err := json.Marshal(info)
	if err == nil {
		err = writeSection(out, sectionInfo, bytesOf(doc))
	}
	for _, path := range info.Files {
		if err == nil {
			err = writeSection(out, sectionFile+path, bytesOf(extra[path]))
		}
	}
	if err == nil {
		err = writeSection(out, sectionState, view.Encode)
	}
	if err == nil {
		err = out.WriteByte(0)
	}
	if err == nil {
		err = out.Flush()
	}
	return err
}

// writerFunc is a function that implements io.Writer.
type writerFunc func(p []byte) (int, error)

// Write calls f.
func (f writerFunc) Write(p []byte) (int, error) { return f(p) }

func bytesOf(b []byte) func(io.Writer) error {
	return func(w io.Writer) error {
		_, err := w.Write(b)
		return err
	}
}

// writeSection writes a section. write writes its body.
func writeSection(out *bufio.Writer, name string, write func(io.Writer) error) error {
	if _, err := out.Write(binary.AppendUvarint(nil, uint64(len(name)))); err != nil {
		return err
	}
	if _, err := out.WriteString(name); err != nil {
		return err
	}
	body := bufio.NewWriterSize(writerFunc(func(p []byte) (int, error) { // each write is a block
		if _, err := out.Write(binary.AppendUvarint(nil, uint64(len(p)))); err != nil {
			return 0, err
		}
		return out.Write(p)
	}), blockSize)
	if err := write(body); err != nil {
		return err
	}
	if err := body.Flush(); err != nil {
		return err
	}
	return out.WriteByte(0)
}

// section is a part of a backup that is being read.
type section struct {
	name  string
	in    *bufio.Reader
	block uint64 // unread bytes of the current block
	ended bool
}

// nextSection returns the next section, nil after the last.
func nextSection(in *bufio.Reader) (*section, error) {
	n, err := binary.ReadUvarint(in)
	if err != nil {
		return nil, unexpected(err)
	}
	if n == 0 {
		if _, err := in.ReadByte(); err != io.EOF {
			return nil, damaged("something follows its end")
		}
		return nil, nil
	}
	if n > nameMax {
		return nil, damaged("the name of a section is too long")
	}
	name := make([]byte, n)
	if _, err := io.ReadFull(in, name); err != nil {
		return nil, unexpected(err)
	}
	return &section{name: string(name), in: in}, nil
}

// Read reads the body.
func (s *section) Read(p []byte) (int, error) {
	if s.block == 0 && !s.ended {
		n, err := binary.ReadUvarint(s.in)
		if err != nil {
			return 0, unexpected(err)
		}
		s.block, s.ended = n, n == 0
	}
	if s.ended {
		return 0, io.EOF
	}
	n, err := s.in.Read(p[:min(uint64(len(p)), s.block)])
	s.block -= uint64(n)
	if err != nil {
		return n, unexpected(err)
	}
	return n, nil
}

// unexpected returns an error if the file ends too early: the encrypted content marks its own end.
func unexpected(err error) error {
	if err == io.EOF || err == io.ErrUnexpectedEOF {
		return damaged("it ends within a section")
	}
	return err
}

// checkBackupPath accepts only paths that stay inside the directory that they are restored to.
func checkBackupPath(path string) error {
	if !fs.ValidPath(path) || path == "." || strings.ContainsAny(path, "\x00\\") || len(path) > nameMax-len(sectionFile) ||
		path == RaftDir || strings.HasPrefix(path, RaftDir+"/") {
		return api.Errorf(api.CodeInvalid, "backup: %q is not a relative path of a file outside of %s", path, RaftDir)
	}
	return nil
}

// contents receives the parts of a backup, in their order.
type contents struct {
	file  func(path string, b []byte) error
	state func(info BackupInfo, r io.Reader) error
}

// readBackup reads a whole backup. Each part is authenticated before c receives it. Only when readBackup returns is it
// known that the rest is authentic too.
func readBackup(r io.Reader, passphrase string, c contents) (BackupInfo, error) {
	open, err := newOpener(r, passphrase)
	if err != nil {
		return BackupInfo{}, err
	}
	return readContents(open, c)
}

// readContents reads the sections of a backup.
func readContents(r io.Reader, c contents) (BackupInfo, error) {
	var info BackupInfo
	in := bufio.NewReaderSize(r, chunkSize)
	var seen []string
	for {
		s, err := nextSection(in)
		if err != nil {
			return info, err
		}
		if s == nil {
			break
		}
		if err := s.handOver(&info, c); err != nil {
			return info, err
		}
		if _, err := io.Copy(io.Discard, s); err != nil {
			return info, err
		}
		seen = append(seen, s.name)
	}
	want := []string{sectionInfo}
	for _, path := range info.Files {
		want = append(want, sectionFile+path)
	}
	if want = append(want, sectionState); !slices.Equal(seen, want) {
		return info, damaged(fmt.Sprintf("it has the parts %q, not %q", seen, want))
	}
	return info, nil
}

// handOver passes a section to its receiver.
func (s *section) handOver(info *BackupInfo, c contents) error {
	path, isFile := strings.CutPrefix(s.name, sectionFile)
	switch {
	case s.name == sectionState:
		return c.state(*info, s)
	case s.name != sectionInfo && !isFile:
		return api.Errorf(api.CodeInvalid, "the backup has a part %q, which this program does not know; use a newer slipwayd",
			s.name)
	}
	b, err := io.ReadAll(io.LimitReader(s, fileSizeMax+1))
	if err != nil {
		return err
	}
	if len(b) > fileSizeMax {
		return damaged(fmt.Sprintf("part %q is too large", s.name))
	}
	if isFile {
		if err := checkBackupPath(path); err != nil {
			return err
		}
		return c.file(path, b)
	}
	if err := json.Unmarshal(b, info); err != nil {
		return damaged(fmt.Sprintf("its metadata cannot be read: %v", err))
	}
	return nil
}
