package wal

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"testing"

	"slipway/api"
	"slipway/server/blobs/vault"
)

// plainFiles is a vault that can only be read. It compresses its files, as an archive does.
type plainFiles struct {
	Vault
	files map[string]string
}

func (v plainFiles) Get(_ context.Context, name string) (io.ReadCloser, error) {
	return io.NopCloser(bytes.NewReader(compressor().EncodeAll([]byte(v.files[name]), nil))), nil
}

// scriptRecorder is a database in which every script succeeds.
type scriptRecorder struct {
	database
	scripts []string
}

func (s *scriptRecorder) shell(_ context.Context, script string, in io.Reader, _ io.Writer) (err error) {
	s.scripts = append(s.scripts, script)
	if in != nil {
		_, err = io.Copy(io.Discard, in)
	}
	return err
}

func TestAProofNeedsATransaction(t *testing.T) {
	tools := mysqlOf("mariadb", nil)
	log := newLogFile()
	dump := fmt.Sprintf("-- CHANGE MASTER TO MASTER_LOG_FILE='log.000001', MASTER_LOG_POS=%d;\n", log.Len())
	db := &scriptRecorder{}
	prove := func() (verdict, error) {
		end := lsn(log.Len())
		h := &history{path: path{{timelineOf(1), 0}}}
		b := &base{end: end, flavour: tools.flavour, size: api.Bytes(len(dump)), files: []vault.File{{Name: "dump"}}}
		pieces := []piece{{timeline: timelineOf(1), end: end, File: vault.File{Name: "log"}}}
		a := archive{vault: plainFiles{files: map[string]string{"dump": dump, "log": log.String()}}}
		return a.prove(t.Context(), reach{h, b, runs(pieces, h.path)[0]}, end, target{database: db, mysql: tools})
	}
	if got, err := prove(); got != untried || !errors.Is(err, errNothingToReplay) {
		t.Errorf("without a transaction, the base backup is %q: %v", got, err)
	}
	log.drop(1, true)
	if got, err := prove(); got != proved || !slices.Contains(db.scripts, tools.TryReplay) {
		t.Errorf("with a transaction, the base backup is %q, or its replay was not checked: %v", got, err)
	}
}
