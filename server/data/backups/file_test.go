package backups

import (
	"bytes"
	"errors"
	"io"
	"maps"
	"strings"
	"testing"

	"filippo.io/age"

	"slipway/api"
)

// archived returns an archive and its key.
func archived(t testing.TB, dump string, had rows) ([]byte, *age.X25519Identity) {
	t.Helper()
	//lint:ignore SA1019 released versions read only backups with X25519 keys
	key, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	err = Write(&out, key.Recipient(), func(w io.Writer) error {
		_, err := io.WriteString(w, dump)
		return err
	}, func() (rows, error) { return had, nil })
	if err != nil {
		t.Fatal(err)
	}
	return out.Bytes(), key
}

// TestArchive: what was written can be read back, and a missing end or a wrong byte is noticed anywhere.
func TestArchive(t *testing.T) {
	dump, had := strings.Repeat("INSERT INTO visits VALUES (1);\n", 5000), rows{"public.visits": 5000}
	archive, key := archived(t, dump, had)
	var got bytes.Buffer
	load := func(r io.Reader) error {
		got.Reset()
		_, err := io.Copy(&got, r)
		return err
	}
	found, err := read(bytes.NewReader(archive), key, load)
	if err != nil || got.String() != dump || !maps.Equal(found, had) {
		t.Fatalf("%d bytes of %d came back, %v: %v", got.Len(), len(dump), found, err)
	}
	for at := 0; at < len(archive); at += 1 + len(archive)/150 {
		changed := bytes.Clone(archive)
		changed[at] ^= 4
		for what, b := range map[string][]byte{"changed": changed, "cut off": archive[:at]} {
			_, err := read(bytes.NewReader(b), key, load)
			if _, ok := errors.AsType[damagedError](err); !ok {
				t.Errorf("%s at byte %d of %d: %v", what, at, len(archive), err)
			}
		}
	}
	broken := errors.New("the database went away")
	if err := Write(io.Discard, key.Recipient(), func(io.Writer) error { return broken }, nil); !errors.Is(err, broken) {
		t.Errorf("a dump that broke: %v", err)
	}
	if _, err := read(bytes.NewReader(archive), key, func(io.Reader) error { return broken }); !errors.Is(err, broken) {
		t.Errorf("a database that does not take it: %v", err)
	}
}

// TestQuotaReader: a backup may not use more than the room on the disk.
func TestQuotaReader(t *testing.T) {
	r := &quotaReader{r: strings.NewReader(strings.Repeat("x", 100)), left: 50, free: 100}
	if _, err := io.ReadAll(r); api.CodeOf(err) != api.CodeExhausted || !strings.Contains(err.Error(), "100 B") {
		t.Errorf("a backup that does not fit: %v", err)
	}
}
