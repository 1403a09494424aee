package filetree

import (
	"bytes"
	"io"
	"reflect"
	"slices"
	"strings"
	"testing"
)

var records = []Record{
	{Kind: Create, Entry: &Entry{Path: "data", Mode: Directory | 0o755, Seconds: -5, Xattrs: []Xattr{{"user.a", "\x00"}}}},
	{Kind: Update, Entry: &Entry{Path: "data/\xff", Mode: Regular, UID: 1, GID: 2, Nanos: 3, Size: 4, Linked: true, Inode: 5,
		Changed: 6, Chunks: []Chunk{{Offset: 1, Length: 2, Hash: Hash{3}, Pack: 1 << 63, At: 5, Stored: 6}}}},
	{Kind: Data, Offset: 7, Hash: Hash{8}, Data: bytes.Repeat([]byte("x"), 2*bufferSize)},
	{Kind: Hole, Offset: 9, Length: 10},
	{Kind: Remove, Entry: &Entry{Path: "data/gone"}},
}

func streamOf(t testing.TB, all ...Record) []byte {
	var b bytes.Buffer
	w := NewWriter(&b)
	for _, r := range all {
		if err := w.Write(r); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.End(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func readAll(stream io.Reader) (all []Record, err error) {
	for r := NewReader(stream); ; {
		one, err := r.Next()
		if err != nil || one.Kind == End {
			return all, err
		}
		one.Data = bytes.Clone(one.Data)
		all = append(all, one)
	}
}

func TestAStreamIsWholeOrDamaged(t *testing.T) {
	whole := streamOf(t, records...)
	if got, err := readAll(bytes.NewReader(whole)); err != nil || !reflect.DeepEqual(got, records) {
		t.Errorf("%d records, %v", len(got), err)
	}
	var packed bytes.Buffer
	if err := CompressList(&packed, bytes.NewReader(streamOf(t, records[:2]...))); err != nil {
		t.Fatal(err)
	}
	for n := range packed.Len() - 4 { // the checksum comes after the end
		if _, err := readAll(ExpandList(bytes.NewReader(packed.Bytes()[:n]))); !IsDamaged(err) {
			t.Errorf("cut after %d bytes: %v", n, err)
		}
	}
	for _, e := range []Entry{{Path: "/etc"}, {Path: "a/../b"}, {Path: "a/"}, {}, {Path: "a\x00"}, {Path: "a", First: "../b"}} {
		if _, err := readAll(bytes.NewReader(streamOf(t, Record{Kind: Create, Entry: &e}))); !IsDamaged(err) {
			t.Errorf("%+v: %v", e, err)
		}
	}
}

// TestListsOfBackupsStayReadable has the bytes of a list as the first version with backups of volumes wrote it.
func TestListsOfBackupsStayReadable(t *testing.T) {
	list := "C\x39\x03a/b\x00\x00\x00\xa4\x83\x02\x01\x02\x03\x04\x05\x00\x06\x07\x00\x01\x00\x05\x08\x09\x0a" +
		"\x0b" + strings.Repeat("\x00", 31) + "E\x00"
	want := &Entry{Path: "a/b", Mode: Regular | 0o644, UID: 1, GID: 2, Seconds: 3, Nanos: 4, Size: 5, Inode: 6, Changed: 7,
		Chunks: []Chunk{{Length: 5, Pack: 8, At: 9, Stored: 10, Hash: Hash{11}}}}
	if got, err := NewReader(strings.NewReader(list)).Entry(); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%+v, %v", got, err)
	}
}

func FuzzStream(f *testing.F) {
	f.Add(streamOf(f, records[0], records[1], records[3], records[4]))
	f.Fuzz(func(t *testing.T, stream []byte) {
		all, _ := readAll(bytes.NewReader(stream))
		if again, err := readAll(bytes.NewReader(streamOf(t, all...))); err != nil || !reflect.DeepEqual(again, all) {
			t.Errorf("%+v became %+v, %v", all, again, err)
		}
	})
}

func FuzzCompare(f *testing.F) {
	f.Add("a/b", "a.b")
	f.Add("a", "a/b")
	f.Fuzz(func(t *testing.T, a, b string) {
		if got, want := Compare(a, b), slices.Compare(strings.Split(a, "/"), strings.Split(b, "/")); got != want {
			t.Errorf("%q, %q: %d, want %d", a, b, got, want)
		}
	})
}
