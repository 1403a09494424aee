package recovery

import (
	"io"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/s3"
	"slipway/raftstore/state"
	"slipway/server/blobs/bucket"
	"slipway/server/blobs/vault"
)

// TestChoose: a restore takes the life that followed the others, and never guesses between twins or takes an old state
// because the key is old.
func TestChoose(t *testing.T) {
	life := func(rack, id, key string, began, seen int64) candidate {
		return candidate{place{rack: rack, life: id}, mark{Began: time.Unix(began, 0), Seen: time.Unix(seen, 0)},
			[]stored{{at: time.Unix(began, 0), key: key}}}
	}
	first, foreign := life("r", "first", "k", 1, 10), life("other", "foreign", "x", 20, 30)
	for _, c := range []struct {
		all        []candidate
		life, want string
	}{
		{nil, "", "the state of no rack"},
		{[]candidate{foreign, first}, "", "first"},
		{[]candidate{foreign}, "", "opens the newest state of no rack"},
		{[]candidate{first, life("r", "second", "k", 11, 12)}, "", "second"},
		{[]candidate{first, life("r", "second", "k", 9, 12)}, "", "2 racks with the same identity"},
		{[]candidate{first, life("r", "second", "k", 11, 20), life("r", "third", "k", 12, 13)}, "", "2 racks"},
		{[]candidate{first, life("r", "second", "new", 11, 12)}, "", "opens the newest state of no rack"},
		{[]candidate{first, life("r", "second", "new", 11, 12)}, "first", "first"},
		{[]candidate{first}, "third", `no life "third"`},
	} {
		got, err := choose(c.all, "k", c.life)
		if got.life != c.want && (err == nil || len(c.want) < 7 || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("of %v: %q, want %q: %v", c.all, got.life, c.want, err)
		}
	}
}

func openBucket(t *testing.T, endpoint, region, secret string) *bucket.Client {
	client, err := bucket.Open(api.BackupStore{Endpoint: endpoint, Bucket: "backups", AccessKey: "ann", Region: region}, secret)
	if err != nil {
		t.Fatal(err)
	}
	return client
}

// TestCopiesOfADiskPart: of two racks with the same epoch, one leaves the folder, and no longer counts on what is there.
// A change of the leader is no reason for that.
func TestCopiesOfADiskPart(t *testing.T) {
	web := httptest.NewServer(s3.New("backups", "ann", "secret"))
	defer web.Close()
	at := place{openBucket(t, web.URL, "", "secret"), "c1", "first"}
	leader := func(m memory) (mark func()) {
		files, err := vault.Open(t.TempDir())
		if err != nil {
			t.Fatal(err)
		}
		s := newSession(New(Config{Store: m, Epoch: "1-a", Vault: files, Rand: func() uint64 { return 1 }}), at, m.View().Recovery().Life)
		foreign := 0
		return func() {
			if err := s.mark(t.Context(), &foreign); err != nil {
				t.Fatal(err)
			}
		}
	}
	m := newMemory(t)
	m.backUp("K1", time.Hour, true)
	old, next, clone := leader(m), leader(m), leader(newMemory(t))
	for _, mark := range []func(){old, next, old, next, next, next} {
		mark()
	}
	if life := m.View().Recovery().Life; life.ID != "first" {
		t.Fatalf("after an election the life is %+v", life)
	}
	for range 3 {
		clone()
		next()
	}
	v := m.View()
	if b := slices.Collect(v.AllBackups())[0]; b.Elsewhere != "" ||
		!slices.Equal(v.DumpFolders(), []string{state.LifeFolder("c1", v.Recovery().Life.ID) + "dumps/", "c1/"}) {
		t.Errorf("beside a clone, the backup is in %q and the folders are %q", b.Elsewhere, v.DumpFolders())
	}
}

// TestDrillsOnlyRead: through the door of a drill, the files of the rack can be read, and nothing else can be done.
func TestDrillsOnlyRead(t *testing.T) {
	ctx, store := t.Context(), s3.New("backups", "ann", "secret")
	web := httptest.NewServer(store)
	defer web.Close()
	outside := openBucket(t, web.URL, "", "secret")
	for _, name := range []string{"c1/a b", "c2/file"} {
		if err := outside.Put(ctx, name, strings.NewReader("text"), 4); err != nil {
			t.Fatal(err)
		}
	}
	door := httptest.NewServer(bucket.Folder{Client: outside, Prefix: "c1/"}.ReadOnly())
	defer door.Close()
	inside := openBucket(t, door.URL, "drill", "none")
	for name, want := range map[string]string{"c1/a b": "text", "c1/none": "does not have", "c2/file": "only the files"} {
		r, err := inside.Get(ctx, name)
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(r)
		if r.Close(); err != nil {
			text = []byte(err.Error())
		}
		if !strings.Contains(string(text), want) {
			t.Errorf("%s: %s", name, text)
		}
	}
	_, err := inside.List(ctx, "")
	if err == nil || inside.Put(ctx, "c1/new", strings.NewReader("x"), 1) == nil || inside.Remove(ctx, "c1/a b") == nil ||
		len(store.Names()) != 2 {
		t.Errorf("the bucket has %q, and a list gives %v", store.Names(), err)
	}
}

// FuzzNames: what is read as the name of a state is written the same way, and an error about a key does not show it.
func FuzzNames(f *testing.F) {
	f.Add(stored{7, time.UnixMilli(1), "0123abcd"}.String())
	f.Add("99999999999999999999-1-0123abcd.state")
	f.Add("AGE-SECRET-KEY-1J7FL0GJL24C4UA0DKXGWRQYS80677H3ZLU9C0WK4P4DHY65J48LQMZPN2")
	f.Fuzz(func(t *testing.T, text string) {
		if s, ok := parseStored(text); ok && s.String() != text {
			t.Errorf("%q is read as %s", text, s)
		}
		if _, err := ParseKey(text); err != nil && len(keyText.FindString(text)) > 20 && strings.Contains(err.Error(), text) {
			t.Errorf("the error shows the key: %v", err)
		}
	})
}
