package health

import (
	"errors"
	"net"
	"os"
	"reflect"
	"testing"
	"time"

	"slipway/api"
)

func TestACrowdComesAndGoes(t *testing.T) {
	var w CrowdWatch
	now, asked := time.Unix(1e9, 0).UTC(), 0
	look := func(web, used int) *api.Crowd {
		now = now.Add(CrowdEvery)
		return w.Look(now, map[string]int{"10.0.0.1": 2, "10.0.0.2": web}, func() (int, int, error) {
			if asked++; used < 0 {
				return 0, 0, errors.New("too many clients")
			}
			return used, 30, nil
		})
	}
	if look(1, 3) != nil || look(20, 22) != nil || asked != 1 {
		t.Fatalf("a database with room was asked %d times, or called full", asked)
	}
	if look(26, 24) != nil {
		t.Error("sockets that take no connection, such as those of standbys, have made it full")
	}
	first := look(26, 27)
	want := api.Crowd{Since: now, Used: 27, Max: 30,
		Holders: []api.Holder{{Addr: "10.0.0.2", Connections: 26}, {Addr: "10.0.0.1", Connections: 2}}}
	if first == nil || !reflect.DeepEqual(*first, want) {
		t.Fatalf("the crowd is %+v", first)
	}
	if look(28, -1) != first || look(5, 7) != first || look(5, 7) != first {
		t.Error("it has changed at once, although that may only be a pool that connects again")
	}
	if look(5, 7) != nil {
		t.Error("it is still full")
	}
}

func TestADatabaseThatIsFullFromItsStart(t *testing.T) {
	for refusal, full := range map[error]bool{ErrFull: true, errors.New("it has no client"): false} {
		var w CrowdWatch
		crowd := w.Look(time.Unix(1e9, 0), map[string]int{"10.0.0.1": 10}, func() (int, int, error) { return 0, 0, refusal })
		if (crowd != nil) != full || full && crowd.Max != 10 {
			t.Errorf("after %q, the crowd is %+v", refusal, crowd)
		}
	}
}

func TestClientsAreCountedByTheirAddress(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	for range 3 {
		conn, err := net.Dial("tcp", l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
	}
	got, err := Clients(os.Getpid(), l.Addr().(*net.TCPAddr).Port)
	if err != nil || !reflect.DeepEqual(got, map[string]int{"127.0.0.1": 3}) {
		t.Errorf("the clients are %v, %v", got, err)
	}
}
