package main

import (
	"errors"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestAPrivateAddressIsNeverReplacedByAPublicOne(t *testing.T) {
	for _, c := range []struct{ lost, own, want string }{
		{"192.0.2.1", "127.0.0.1 198.51.100.7 10.0.0.2", "198.51.100.7"},
		{"192.0.2.1", "10.0.0.2", "10.0.0.2"},
		{"10.0.0.1", "198.51.100.7 10.0.0.2", "10.0.0.2"},
		{"10.0.0.1", "198.51.100.7", "127.0.0.1"},
		{"100.64.0.1", "198.51.100.7", "127.0.0.1"},
		{"192.0.2.1", "", "127.0.0.1"},
	} {
		var own []netip.Addr
		for addr := range strings.FieldsSeq(c.own) {
			own = append(own, netip.MustParseAddr(addr))
		}
		if got := replacementFor(netip.MustParseAddr(c.lost), own).String(); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

func TestTheMachinesContainerdIsLeftOnlyIfDamaged(t *testing.T) {
	for name, c := range map[string]struct {
		database       string
		answers, stays bool
	}{
		"slow to start":           {"", false, true},
		"damaged":                 {"garbage", false, false},
		"with its data elsewhere": {"garbage", true, true},
	} {
		p, err := locatePaths(t.TempDir())
		root := t.TempDir()
		db := filepath.Join(root, containersDB)
		if err := errors.Join(err, os.MkdirAll(filepath.Dir(db), 0o700), os.WriteFile(db, []byte(c.database), 0o600),
			os.WriteFile(p.data(choiceFile), []byte("system"), 0o600)); err != nil {
			t.Fatal(err)
		}
		err = leaveDamagedSystem(t.Context(), p, root, func() bool { return c.answers }, nil)
		if errors.Is(err, os.ErrPermission) { // runc's directory is root's
			c.stays, err = true, nil
		}
		if err != nil || choseSystem(p) != c.stays || !exists(db) {
			t.Errorf("%s: stays %t, database kept %t, %v", name, choseSystem(p), exists(db), err)
		}
	}
}
