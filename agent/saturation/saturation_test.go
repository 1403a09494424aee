package saturation

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"slipway/api"
)

var t0 = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)

// Each letter of a story is one look, five seconds after the previous look. The query waits (w), is answered (a), or
// fails (e); or the pooler has room for more connections (r). F means that the pooler is reported as full.
func TestOnlyALastingWaitMakesAPoolerFull(t *testing.T) {
	for story, want := range map[string]string{
		"aaaaaaaa":     "........",
		"rrrrrrrr":     "........",
		"eeeeeeee":     "........",
		"wwwawwwrwww":  "...........",
		"wwwwwawaaaaw": "...FFFFFFF..",
	} {
		pooler := Pooler{Size: 20}
		got := ""
		for i, event := range story {
			pooler.Query = func(database, _ string) (string, error) {
				if database != "shop" {
					return "shop", nil
				}
				return "", map[rune]error{'w': errWaits, 'r': errWaits, 'e': io.EOF}[event]
			}
			open := 20
			if event == 'r' {
				open--
			}
			switch crowd := pooler.Look(t0.Add(time.Duration(i)*5*time.Second), open, func() []api.Holder { return nil }); {
			case crowd == nil:
				got += "."
			case crowd.Max == 20 && crowd.Since.Equal(t0):
				got += "F"
			}
		}
		if got != want {
			t.Errorf("%s: got %s, want %s", story, got, want)
		}
	}
}

func infoText(policy string, used, limit, expiring, refusals int) string {
	return fmt.Sprintf("used_memory:%d\r\nmem_not_counted_for_evict:500\r\nmaxmemory:%d\r\nmaxmemory_policy:%s\r\n"+
		"errorstat_OOM:count=%d\r\ndb0:keys=9,expires=%d,avg_ttl=0\r\n", used+500, limit, policy, refusals, expiring)
}

func TestRedisIsFullOnlyIfItCannotMakeRoom(t *testing.T) {
	for name, c := range map[string]struct {
		policy                             string
		used, limit, expiring, newRefusals int
		full                               bool
	}{
		"at its limit":             {"noeviction", 995, 1000, 9, 0, true},
		"refuses large jobs":       {"noeviction", 900, 1000, 0, 5, true},
		"has refused in the past":  {"noeviction", 900, 1000, 0, 0, false},
		"refuses oversized values": {"noeviction", 100, 1000, 0, 5, false},
		"has no limit":             {"noeviction", 995, 0, 0, 0, false},
		"evicts any key":           {"allkeys-lru", 1001, 1000, 0, 0, false},
		"evicts expiring keys":     {"volatile-lru", 1001, 1000, 9, 0, false},
		"has nothing to evict":     {"volatile-lru", 1001, 1000, 0, 0, true},
		"evicts too little":        {"volatile-lru", 1001, 1000, 1, 5, true},
	} {
		var redis Redis
		now := t0
		look := func(text string) *api.FullMemory {
			now = now.Add(redisEvery)
			return redis.Look(now, func() string { return text })
		}
		var full *api.FullMemory
		for i := range 3 {
			full = look(infoText(c.policy, c.used, c.limit, c.expiring, 7+i*c.newRefusals))
			if i == 0 && full != nil {
				t.Errorf("%s: full after one measurement", name)
			}
		}
		if (full != nil) != c.full || c.full && full.Memory.Used != api.Bytes(c.used) {
			t.Errorf("%s: got %+v", name, full)
		}
		if look("ERR max number of clients reached") != full {
			t.Errorf("%s: an error has changed the result", name)
		}
		emptied := infoText(c.policy, 10, c.limit, 0, 0)
		if look(emptied) != full || look(emptied) != nil {
			t.Errorf("%s: the report does not end with the second good measurement", name)
		}
	}
}

func FuzzRedisInfo(f *testing.F) {
	f.Add(infoText("noeviction", 1, 2, 3, 4))
	f.Fuzz(func(t *testing.T, text string) {
		if info, _ := parseRedisInfo(text); info.Used < 0 || info.full(&info) && info.Used < info.Max/2 {
			t.Errorf("got %+v", info)
		}
	})
}

// TestSCRAM uses the test vector of RFC 7677.
func TestSCRAM(t *testing.T) {
	const nonce = "r=rOprNGfwEbeRWgbNEkqO"
	const both = nonce + "%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0"
	got, err := scramResponse("pencil", "n=user,"+nonce, both+",s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096")
	if got != "c=biws,"+both+",p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=" {
		t.Errorf("got %q, %v", got, err)
	}
	if _, err := scramResponse("pencil", "", "r=x,s=,i=2000000000"); err == nil {
		t.Error("a server can demand any number of iterations")
	}
}

// scripted is a connection whose server sends a text, and then stays silent until the deadline.
type scripted struct {
	net.Conn
	text *strings.Reader
}

func (scripted) SetDeadline(time.Time) error { return nil }
func (scripted) Write(b []byte) (int, error) { return len(b), nil }
func (s scripted) Read(b []byte) (int, error) {
	if s.text.Len() == 0 {
		return 0, os.ErrDeadlineExceeded
	}
	return s.text.Read(b)
}

func queryScripted(text string) (string, error) {
	return Login{}.queryOn(scripted{text: strings.NewReader(text)}, "app", ";")
}

const (
	readyMessage = "Z\x00\x00\x00\x05I"
	rowMessage   = "D\x00\x00\x00\x0e\x00\x01\x00\x00\x00\x04shop"
)

func TestOnlySilenceAfterTheLoginIsAWait(t *testing.T) {
	for text, waits := range map[string]bool{"": false, readyMessage: true, readyMessage + "E\x00\x00\x00\x04": false} {
		if _, err := queryScripted(text); err == nil || errors.Is(err, errWaits) != waits {
			t.Errorf("%q: %v", text, err)
		}
	}
	if value, err := queryScripted(readyMessage + rowMessage + readyMessage); value != "shop" || err != nil {
		t.Errorf("got %q, %v", value, err)
	}
}

func FuzzPostgresAnswers(f *testing.F) {
	f.Add("R\x00\x00\x00\x12\x00\x00\x00\x0br=x,s=,i=1" + readyMessage + rowMessage + readyMessage)
	f.Fuzz(func(t *testing.T, text string) {
		if value, _ := queryScripted(text); len(value) > messageMax || !strings.Contains(text, value) {
			t.Errorf("got %q", value)
		}
	})
}

func TestAPoolerNeedsItsSettings(t *testing.T) {
	for settings, valid := range map[string]bool{"20\napp\npw": true, "20\napp\n": true, "20": false, "\n\n": false} {
		if p := NewPooler(t.Context(), "", settings); (p != nil) != valid || valid && p.Size != 20 {
			t.Errorf("%q: got %+v", settings, p)
		}
	}
}
