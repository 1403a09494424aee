package backups

import (
	"encoding/binary"
	"hash/maphash"
	"io"
	"strings"
	"testing"

	"slipway/api"
	"slipway/internal/engines"
)

func number(n uint32) string { return string(binary.LittleEndian.AppendUint32(nil, n)) }

func document(fields string) string { return number(uint32(len(fields)+5)) + fields + "\x00" }

func textField(name, value string) string {
	return "\x02" + name + "\x00" + number(uint32(len(value)+1)) + value + "\x00"
}

// archive returns what mongodump writes for a collection with a document for each name, and for an oplog.
func archive(oplog string, names ...string) string {
	end := number(archiveTerminator)
	block := func(db, collection string, docs ...string) (out string) {
		head := textField("db", db) + textField("collection", collection) + "\x08EOF\x00"
		for _, doc := range docs {
			out += document(head+"\x00") + document(textField("name", doc)) + end
		}
		return out + document(head+"\x01") + end
	}
	return number(archiveMagic) + document(textField("version", "0.1")) +
		document(textField("db", "app")+textField("collection", "people")) + end +
		block("app", "people", names...) + block("", "oplog", oplog)
}

// TestProofOfDocuments: another order and another oplog are no difference.
func TestProofOfDocuments(t *testing.T) {
	whole := archive("then", "ann", "bob")
	for _, c := range []struct {
		dump, again string
		status      api.BackupStatus
		says        string
	}{
		{whole, archive("now", "bob", "ann"), api.BackupProved, ""},
		{whole, archive("now", "ann"), api.BackupDamaged, "had 2 rows, and has 1"},
		{whole, archive("now", "ann", "bib"), api.BackupDamaged, "other values"},
		{whole[:len(whole)-4], whole, api.BackupDamaged, "not whole"},
		{whole[:len(whole)/2], whole, api.BackupDamaged, "not whole"},
		{"-- SQL", whole, api.BackupDamaged, "not an archive"},
		{whole, whole[:len(whole)/2], api.BackupUntried, "second dump"},
	} {
		b := api.Backup{Type: "mongodb"}
		Prove(&b, func(use func(io.Reader) error) error { return use(strings.NewReader(c.dump)) },
			Target{Shell: func(script string, _ io.Reader, out io.Writer) (err error) {
				if script == engines.Of(b.Type).Tools().Backup {
					_, err = io.WriteString(out, c.again)
				}
				return err
			}})
		if b.Status != c.status || !strings.Contains(b.Message, c.says) || b.Status == api.BackupProved && b.Rows != 2 {
			t.Errorf("%s with %d rows: %s; want %s: %s", b.Status, b.Rows, b.Message, c.status, c.says)
		}
	}
}

// FuzzScanArchive: an archive that has ended has not without its last byte.
func FuzzScanArchive(f *testing.F) {
	f.Add(archive("then", "ann", "bob"))
	f.Fuzz(func(t *testing.T, dump string) {
		seed := maphash.MakeSeed()
		if c, err := scanArchive(strings.NewReader(dump), seed); err == nil && c.ended {
			if cut, err := scanArchive(strings.NewReader(dump[:len(dump)-1]), seed); err == nil && cut.ended {
				t.Error("it is whole without its last byte")
			}
		}
	})
}
