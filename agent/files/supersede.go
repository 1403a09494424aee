package files

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"slipway/api"
	"slipway/internal/durable"
	"slipway/internal/filetree"
)

// supersede records beside each volume that its data was replaced on another node; see package containers.
func (j *job) supersede(context.Context) error {
	text, err := json.Marshal(j.Successor)
	if err != nil {
		return err
	}
	for _, name := range j.Volumes {
		dir := filepath.Join(j.dir, name)
		if _, err := os.Lstat(dir); errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err := durable.WriteFile(dir+api.SuccessorSuffix, text); err != nil {
			return err
		}
	}
	return j.conn.Say(filetree.Note{})
}
