package uploads

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"slipway/api"
)

func created(t *testing.T) *Dir {
	u := &Dir{}
	if err := u.Create(t.TempDir()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { u.root.Close() })
	return u
}

func TestUploadsHaveLimits(t *testing.T) {
	u := created(t)
	u.room, u.Files = 10, FilesMax-1
	for i, want := range []string{"larger than 512 MiB", "more than 50,000 files"} {
		if err := u.AddFile(fmt.Sprint(i), strings.NewReader("eleven bytes")); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("error %v, want %q", err, want)
		}
	}
}

func TestOnlyTheIndexOfAZipHasItsLimit(t *testing.T) {
	const limit = 8 * api.KiB
	open := func(files, size int) (*zip.Reader, error) {
		var b bytes.Buffer
		z := zip.NewWriter(&b)
		for i := range files {
			w, _ := z.CreateHeader(&zip.FileHeader{Name: fmt.Sprint(i)}) // into memory
			_, _ = w.Write(make([]byte, size))
		}
		z.Close()
		return openZip(bytes.NewReader(b.Bytes()), int64(b.Len()), limit)
	}
	if _, err := open(300, 0); err == nil || !strings.Contains(err.Error(), "list of files is larger than 8 KiB") {
		t.Errorf("error %v", err)
	}
	z, err := open(1, int(2*limit))
	if err != nil {
		t.Fatal(err)
	}
	content, err := z.File[0].Open()
	if err == nil {
		_, err = io.Copy(io.Discard, content)
	}
	if err != nil {
		t.Error(err)
	}
}

func TestAnArchiveIsNotCutBetweenTwoFiles(t *testing.T) {
	var archive bytes.Buffer
	z := gzip.NewWriter(&archive)
	w := tar.NewWriter(z)
	if err := errors.Join(w.WriteHeader(&tar.Header{Name: "a"}), w.WriteHeader(&tar.Header{Name: "b"}), w.Close(), z.Close()); err != nil {
		t.Fatal(err)
	}
	const header = 512
	if err := created(t).takeTarGz(&archive, header); err == nil || !strings.Contains(err.Error(), "when it is unpacked") {
		t.Error(err)
	}
}
