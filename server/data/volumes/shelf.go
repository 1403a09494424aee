package volumes

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"path"
	"strconv"

	"slipway/api"
	"slipway/internal/filetree"
)

// folder is that of the vault with the backups of all volumes.
const folder = "volumes"

// shelf is the part of the vault with the backups of one record.
type shelf struct {
	vault Vault
	id    api.VolumeID
}

func (r *runner) shelf(id api.VolumeID) shelf { return shelf{r.Vault, id} }

// description says what a backup is and needs. It is stored last, so a backup that has one is complete.
type description struct {
	Backup api.VolumeBackup  `json:"backup"`
	List   string            `json:"list"`
	Packs  []filetree.PackID `json:"packs"`
}

func (s shelf) name(kind, name string) string { return path.Join(folder, string(s.id), kind, name) }
func (s shelf) pack(id filetree.PackID) string {
	return s.name("packs", fmt.Sprintf("%016x", uint64(id)))
}
func (s shelf) list(d *description) string         { return s.name("lists", d.List) }
func (s shelf) description(id api.BackupID) string { return s.name("backups", string(id)) }

// packs returns the packs that are there, with their sizes.
func (s shelf) packs(ctx context.Context) (map[filetree.PackID]api.Bytes, error) {
	files, err := s.vault.List(ctx, s.name("packs", ""))
	sizes := map[filetree.PackID]api.Bytes{}
	for _, f := range files {
		if id, err := strconv.ParseUint(path.Base(f.Name), 16, 64); err == nil {
			sizes[filetree.PackID(id)] = f.Size
		}
	}
	return sizes, err
}

func (s shelf) describe(ctx context.Context, d *description) error {
	text, err := json.Marshal(d)
	if err == nil {
		_, err = s.vault.Put(ctx, s.description(d.Backup.ID), bytes.NewReader(text))
	}
	return err
}

func (s shelf) read(ctx context.Context, id api.BackupID) (*description, error) {
	f, err := s.open(ctx, s.description(id))
	if err != nil {
		return nil, err
	}
	defer f.Close()
	text, err := io.ReadAll(f)
	if err != nil {
		return nil, err
	}
	d := &description{}
	if err := json.Unmarshal(text, d); err != nil || d.Backup.ID != id {
		return nil, filetree.Damaged("%s does not describe backup %s", s.description(id), id)
	}
	return d, nil
}

// open opens a file that a backup needs. If it is missing or cannot be read, the backup is damaged.
func (s shelf) open(ctx context.Context, name string) (io.ReadCloser, error) {
	blame := func(err error) error {
		if err == nil || err == io.EOF || ctx.Err() != nil || api.CodeOf(err) == api.CodeUnavailable {
			return err
		}
		return filetree.Damaged("read %s: %v", name, err)
	}
	f, err := s.vault.Get(ctx, name)
	return blamed{f, blame}, blame(err)
}

// blamed is a reader whose errors go through a function.
type blamed struct {
	io.ReadCloser
	blame func(error) error
}

// Read implements io.Reader.
func (b blamed) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	return n, b.blame(err)
}
