package saturation

import (
	"errors"
	"fmt"
	"io"
	"net"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"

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

// queryScripted asks a server that sends a text, and then stays silent.
func queryScripted(t *testing.T, text string) (string, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go func() {
		if conn, err := l.Accept(); err == nil {
			defer conn.Close()
			io.WriteString(conn, text)
			io.Copy(io.Discard, conn)
		}
	}()
	return Login{Addr: l.Addr().String()}.Query(t.Context(), "app", ";")
}

func messages(all ...pgproto3.BackendMessage) string {
	var text []byte
	for _, m := range all {
		text, _ = m.Encode(text)
	}
	return string(text)
}

func TestOnlySilenceAfterTheLoginIsAWait(t *testing.T) {
	ready := &pgproto3.ReadyForQuery{TxStatus: 'I'}
	login := messages(&pgproto3.AuthenticationOk{}, ready)
	for text, waits := range map[string]bool{"": false, login: true, login + messages(&pgproto3.ErrorResponse{}, ready): false} {
		t.Run("", func(t *testing.T) {
			t.Parallel()
			if _, err := queryScripted(t, text); err == nil || errors.Is(err, errWaits) != waits {
				t.Errorf("%q: %v", text, err)
			}
		})
	}
	row := messages(&pgproto3.CommandComplete{}, &pgproto3.RowDescription{Fields: make([]pgproto3.FieldDescription, 1)},
		&pgproto3.DataRow{Values: [][]byte{[]byte("shop")}}, &pgproto3.CommandComplete{}, ready)
	if value, err := queryScripted(t, login+row); value != "shop" || err != nil {
		t.Errorf("got %q, %v", value, err)
	}
}

func TestAPoolerNeedsItsSettings(t *testing.T) {
	for settings, valid := range map[string]bool{"20\napp\npw": true, "20\napp\n": true, "20": false, "\n\n": false} {
		if p := NewPooler(t.Context(), "", settings); (p != nil) != valid || valid && p.Size != 20 {
			t.Errorf("%q: got %+v", settings, p)
		}
	}
}
