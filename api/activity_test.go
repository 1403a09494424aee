package api

import (
	"reflect"
	"testing"
	"time"
)

const someActivity = "limit\t3\t100\n" +
	"session\t1\tapp\t10.0.0.1\tidle\t0\tCOMMIT\n" +
	"session\t2\tapp\t10.0.0.1\twaits for a lock\t9000000\tUPDATE t\n" +
	"session\t3\tapp\t\tidle in transaction\t5000000\tLOCK t\n" +
	"waits\t2\t3\nwaits\t2\t3\nquery\t4\t1000\tSELECT 1\nquery\t1\t2000\tSELECT 2\nWARNING: something\nnote\tno more\n"

func TestParseActivity(t *testing.T) {
	a := ParseActivity(someActivity)
	busy := a.Busy(10)
	if len(busy) != 2 || busy[0].ID != 3 || busy[0].Locks() != "blocks 1" || busy[1].Locks() != "waits for 3" ||
		busy[1].Age != 9*time.Second {
		t.Errorf("the busy sessions are %+v", busy)
	}
	if got, want := a.Clients(), []ClientCount{{"10.0.0.1", 2, 1}, {"local", 1, 0}}; !reflect.DeepEqual(got, want) {
		t.Errorf("the clients are %+v", got)
	}
	if a.Connections != 3 || a.ConnectionsMax != 100 || len(a.Notes) != 1 || a.Queries[0].Query != "SELECT 2" ||
		a.Queries[1].Mean() != 250*time.Microsecond {
		t.Errorf("the rest is %+v", a)
	}
}

func FuzzParseActivity(f *testing.F) {
	f.Add(someActivity)
	f.Add("query\t0\t99999999999999999999\tx\nsession\t-1\t\t\t\t-5\t\n")
	f.Fuzz(func(t *testing.T, text string) {
		a := ParseActivity(text)
		for _, q := range a.Queries {
			if q.Mean() < 0 {
				t.Errorf("%+v takes less than no time", q)
			}
		}
		for _, s := range a.Sessions {
			if s.Age < 0 || s.Client == "" {
				t.Errorf("the session is %+v", s)
			}
		}
	})
}

func TestActivityHasTheLimitOfRedis(t *testing.T) {
	got := ParseActivity("memory\t1048576\t2097152\tnoeviction\n").DataMemory
	if got == nil || *got != (DataMemory{Used: MiB, Max: 2 * MiB, Policy: "noeviction"}) {
		t.Errorf("got %v", got)
	}
	if got := ParseActivity("memory\t1048576\t0\tnoeviction\n").DataMemory; got != nil {
		t.Errorf("a server without a limit has %v", got)
	}
}
