package server

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"time"

	"slipway/e2e/awsfake"
	"slipway/e2e/need"
	"slipway/raftstore/keyring"
	"slipway/server/cloud/kms"
)

// secretIn returns a file below a directory that has a key of the keyring in plain text; "" if there is none.
func secretIn(t *testing.T, dir string, keys *keyring.Keyring) (found string) {
	t.Helper()
	doc, err := keys.Export()
	if err != nil {
		t.Fatal(err)
	}
	var all []keyring.Key
	if err := json.Unmarshal(doc, &all); err != nil || len(all) == 0 {
		t.Fatalf("%d keys, %v", len(all), err)
	}
	err = filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return err
		}
		b, err := os.ReadFile(path)
		for _, key := range all {
			if bytes.Contains(b, key.Secret) || bytes.Contains(b, []byte(base64.StdEncoding.EncodeToString(key.Secret))) {
				found = path
			}
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return found
}

// TestAKeyOfKMSForTheKeyring: a new rack, a server that joins it, and one that is restored from a backup encrypt their
// keyrings from the beginning. One of them starts again without the setting, goes back to a plain file, and encrypts it
// again.
func TestAKeyOfKMSForTheKeyring(t *testing.T) {
	need.Time(t)
	awsfake.SetEnvironment(t.Setenv)
	cloud := awsfake.New(time.Now)
	cloud.CreateKey("alias/slipway")
	config := func(n int) Config {
		cfg := serverConfig(t, n)
		cfg.AWSClient, cfg.KMSKey = cloud.Client(), "alias/slipway"
		return cfg
	}
	cfg := config(1)
	cfg.Bootstrap = true
	id := newID()
	if _, err := cfg.disk().Create(t.Context(), id); err != nil { // as an interrupted attempt leaves it
		t.Fatal(err)
	}
	first := start(t, cfg)
	<-first.Ready()
	if got := first.store.View().Rack().ClusterID; got != id {
		t.Errorf("the rack is %s, and its keyring opens for %s", got, id)
	}
	rack := admin(t, first, []*member{first})
	if _, err := rack.CreateApp(t.Context(), "shop"); err != nil {
		t.Fatal(err)
	}
	other := config(2)
	other.Join, other.Token = []string{cfg.GRPCAddr}, first.file(t, JoinServerTokenFile)
	second := start(t, other)
	var backup bytes.Buffer
	if err := rack.Backup(t.Context(), &backup, "correct horse battery staple"); err != nil {
		t.Fatal(err)
	}
	file, restored := filepath.Join(t.TempDir(), "backup"), config(3)
	if err := os.WriteFile(file, backup.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := Restore(t.Context(), restored, file, "correct horse battery staple"); err != nil {
		t.Fatal(err)
	}
	second.end()
	first.end()
	for _, c := range []Config{cfg, other, restored} {
		if at := secretIn(t, c.Dir, first.keyring); at != "" {
			t.Errorf("%s has a key in plain text", at)
		}
	}
	plain := filepath.Join(restored.Dir, keyring.File)
	for _, c := range []struct{ key, found string }{{"", ""}, {kms.None, plain}, {"", plain}, {"alias/slipway", ""}} {
		restored.KMSKey = c.key
		third := start(t, restored)
		<-third.Ready()
		if _, ok := third.store.View().App("shop"); !ok {
			t.Error("the app is missing")
		}
		if third.keyring.Digest(nil) != first.keyring.Digest(nil) {
			t.Error("it has other keys")
		}
		third.end()
		if at := secretIn(t, restored.Dir, first.keyring); at != c.found {
			t.Errorf("with the key %q, the keys are in plain text in %q, want %q", c.key, at, c.found)
		}
	}
}
