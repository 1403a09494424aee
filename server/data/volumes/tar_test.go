package volumes

import (
	"bytes"
	"io"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"slipway/api"
	"slipway/internal/filetree"
)

func TestGNUTarUnpacksADownloadedBackup(t *testing.T) {
	t.Parallel()
	r := newRack(t)
	r.lead()
	r.oddities()
	want, b := picture(t, r.data()), r.backUp(api.BackupProved)
	var archive bytes.Buffer
	r.check(WriteTar(t.Context(), r.cfg.Vault, r.record().ID, b.ID, &archive))

	dir := t.TempDir()
	tar := exec.CommandContext(t.Context(), "tar", "-x", "--numeric-owner", "--xattrs", "--xattrs-include=*", "-C", dir)
	tar.Stdin = &archive
	if out, err := tar.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	if diff := cmp.Diff(want, picture(t, filepath.Join(dir, b.Volumes[0]))); diff != "" {
		t.Errorf("the unpacked files differ:\n%s", diff)
	}
}

func TestADamagedBackupIsNotDownloaded(t *testing.T) {
	t.Parallel()
	r := newRack(t)
	r.lead()
	r.write("file", noise(1, 1<<20))
	b, s := r.backUp(api.BackupProved), shelf{r.cfg.Vault, r.record().ID}
	d, err := s.read(t.Context(), b.ID)
	r.check(err)
	r.check(s.vault.Remove(t.Context(), s.pack(d.Packs[0])))
	_, err = s.vault.Put(t.Context(), s.pack(d.Packs[0]), strings.NewReader(strings.Repeat("x", 2<<20)))
	r.check(err)
	if err := WriteTar(t.Context(), s.vault, s.id, b.ID, io.Discard); !filetree.IsDamaged(err) {
		t.Errorf("the download ends with %v", err)
	}
}
