package dnsrecords

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"slipway/api"
	"slipway/e2e/bind"
	"slipway/e2e/need"
	"slipway/e2e/ports"
	"slipway/e2e/virtual"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
	"slipway/server/steps/edge"
)

const wildcard = "*.apps.example.test"

// rack is a state with the nodes n1 and n2, which have the addresses 192.0.2.N and 2001:db8::N.
type rack struct {
	*statetest.Rack
	Config
	t *testing.T
}

func newRack(t *testing.T, provider string, variables map[string]string, z *fakeZone) *rack {
	r := &rack{Rack: statetest.NewWith(t, statetest.Options{Clock: time.Now, Actor: "rack"}), t: t}
	r.Config = Config{Store: r, Now: time.Now, Log: slog.New(slog.DiscardHandler),
		Open: func(ctx context.Context, p *state.DNSProvider, name string) (Set, error) {
			return Open(ctx, &http.Client{Transport: z}, p.Name, variables, name)
		}}
	r.Must(state.PutDNSProvider{Provider: state.DNSProvider{DNSProvider: api.DNSProvider{Name: provider}}})
	for _, n := range []string{"1", "2"} {
		r.Must(state.RegisterNode{Node: api.Node{ID: api.NodeID("n" + n), Name: "n" + n, Addr: "192.0.2." + n, Router: true,
			Capacity: api.Amount{CPU: 1000, Memory: api.GiB}, Labels: map[string]string{api.LabelPublicIPv6: "2001:db8::" + n}}})
	}
	return r
}

func (r *rack) Next(context.Context, uint64) (*state.View, error) { return r.View(), nil }

func (r *rack) put(name string, ttl time.Duration) {
	r.Must(state.PutDNSName{Name: api.DNSName{Name: name, Pool: api.DefaultPool, TTL: ttl}})
}

// problem makes one attempt, and returns the problem of the name afterwards.
func (r *rack) problem(host string) string {
	name, _ := r.View().DNSName(host)
	r.attempt(r.t.Context(), name, synced{})
	if name, _ = r.View().DNSName(host); name.Synced != name.Version {
		return "not synced"
	}
	return name.Problem
}

// others are the records that each provider has before the rack changes anything.
var others = [][3]string{
	{"*.apps", "A", "198.51.100.9"}, {"*.apps", "TXT", "kept"}, {"*", "A", "192.0.2.1"}, {"alias", "CNAME", "ns.example.test."},
}

// follow takes a provider through the life of some names. values returns what it has for a name.
func (r *rack) follow(values func(name string) []string) {
	expect := func(name, want string) {
		r.t.Helper()
		if problem := r.problem(name); problem != "" || strings.Join(values(name), " ") != want {
			r.t.Fatalf("%s has %q, want %q; problem: %s", name, values(name), want, problem)
		}
	}
	r.put(wildcard, time.Minute)
	expect(wildcard, "192.0.2.1/3600 192.0.2.2/3600 198.51.100.9/3600 2001:db8::1/60 2001:db8::2/60 kept/3600")
	r.Must(state.SetNodeStatus{Node: "n1", Status: api.NodeDown})
	expect(wildcard, "192.0.2.2/3600 198.51.100.9/3600 2001:db8::2/60 kept/3600")
	r.put(wildcard, 2*time.Minute)
	expect(wildcard, "192.0.2.2/3600 198.51.100.9/3600 2001:db8::2/120 kept/3600")
	r.Must(state.SetNodeStatus{Node: "n1", Status: api.NodeReady})
	r.put("www.example.test", time.Minute) // the wildcard above it is not its own
	expect("www.example.test", "192.0.2.1/60 192.0.2.2/60 2001:db8::1/60 2001:db8::2/60")
	if got := values("*.example.test"); !slices.Equal(got, []string{"192.0.2.1/3600"}) {
		r.t.Errorf("another name has %q", got)
	}
	r.refuses("alias.example.test", "the name is an alias")
}

func (r *rack) refuses(name, want string) {
	r.t.Helper()
	if r.put(name, time.Minute); !strings.Contains(r.problem(name), want) {
		r.t.Errorf("the problem of %s is %q, want %q", name, r.problem(name), want)
	}
}

func TestProvidersWithAnAPI(t *testing.T) {
	for provider, login := range map[string]string{"cloudflare": "CLOUDFLARE_DNS_API_TOKEN", "digitalocean": "DO_AUTH_TOKEN",
		"hetzner-shop": "HETZNER_API_TOKEN", "route53": "AWS_ACCESS_KEY_ID"} {
		t.Run(provider, func(t *testing.T) {
			z, variables := newFakeZone(), map[string]string{login: "token", "AWS_SECRET_ACCESS_KEY": "secret"}
			for _, o := range others {
				z.add(o[0], o[1], o[2], 3600)
			}
			r := newRack(t, provider, variables, z)
			r.follow(z.values)
			r.refuses("www.other.test", "has no zone for www.other.test")
			variables[login] = "expired"
			r.refuses(wildcard, "401")
		})
	}
}

func TestBIND(t *testing.T) {
	need.Long(t)
	var lines []string
	for _, o := range others {
		lines = append(lines, strings.Join(o[:], " "))
	}
	server := bind.Start(t, nil, fmt.Sprint(ports.For(t, 1)[0]), lines...)
	variables := server.Variables()
	r := newRack(t, "rfc2136", variables, nil)
	r.follow(server.Records)
	r.refuses("www.other.test", "has no zone for www.other.test")
	variables["RFC2136_TSIG_SECRET"] = "d3Jvbmc="
	r.refuses(wildcard, "does not accept the key")
	delete(variables, "RFC2136_TSIG_KEY")
	r.refuses(wildcard, "answers REFUSED")
}

func TestAProgramAsTheProvider(t *testing.T) {
	dir := t.TempDir()
	write := func(name, text string) string {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
		return filepath.Join(dir, name)
	}
	var lines string
	for _, o := range others {
		lines += fmt.Sprintf("%s.example.test. %s %s 3600\n", o[0], o[1], o[2])
	}
	zone := write("zone", lines)
	r := newRack(t, "command", map[string]string{"COMMAND": write("dns", `#!/bin/sh
cd "$(dirname "$0")"
[ "$2" != locked.example.test. ] || { echo "not yours" >&2; exit 1; }
[ "$2" != chatty.example.test. ] || { echo "usage: present|cleanup"; exit; }
[ "$1" != list ] || exec awk -v n="$2" '$1 == n { print $2, $3, $4 }' zone
grep -vF "$2 $3 $4 " zone >next
[ "$1" != add ] || echo "$2 $3 $4 $5" >>next
mv next zone
`)}, nil)
	r.follow(func(name string) (values []string) {
		text, _ := os.ReadFile(zone)
		for line := range strings.Lines(string(text)) {
			if f := strings.Fields(line); f[0] == name+"." {
				values = append(values, f[2]+"/"+f[3])
			}
		}
		return slices.Sorted(slices.Values(values))
	})
	r.refuses("locked.example.test", "not yours")
	r.refuses("chatty.example.test", "it must print lines such as")
}

// faulty is a provider whose changes go wrong.
type faulty struct {
	Set
	put func(do func() error) error
}

func (f faulty) Put(ctx context.Context, r edge.Record) error {
	return f.put(func() error { return f.Set.Put(ctx, r) })
}

// A record whose addition was not confirmed is still the rack's own, a provider that does nothing is a
// problem, and a drain ends by itself after the TTL.
func TestRecordsDespiteFaultsOfTheProvider(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		z := newFakeZone()
		r := newRack(t, "digitalocean", map[string]string{"DO_AUTH_TOKEN": "token"}, z)
		open, put := r.Open, func(func() error) error { return nil }
		r.Open = func(ctx context.Context, p *state.DNSProvider, name string) (Set, error) {
			set, err := open(ctx, p, name)
			return faulty{set, put}, err
		}
		lead := func(d time.Duration) *api.DNSName { // as a new leader
			ctx, cancel := context.WithTimeout(t.Context(), d)
			defer cancel()
			if err := Run(ctx, r.Config); err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
			name, _ := r.View().DNSName(wildcard)
			return name
		}
		r.put(wildcard, time.Minute)
		if name := lead(time.Minute); !strings.Contains(name.Problem, "does not list them") {
			t.Errorf("with a provider that does nothing: %+v", name)
		}
		put = func(do func() error) error { return errors.Join(do(), errors.New("the answer was lost")) }
		if name := lead(time.Minute); name.Problem != "" || len(name.Foreign) > 0 || len(z.records) != 4 {
			t.Errorf("with lost answers: %+v", name)
		}
		r.Must(state.UpdateNode{Node: "n1", Draining: new(true)})
		n, _ := r.View().Node("n1")
		if lead(time.Minute); len(z.records) != 2 || !edge.Awaits(r.View(), n) {
			t.Errorf("within the TTL: %v, %v", z.records, edge.Traffic(r.View(), n))
		}
		if lead(10 * time.Second); edge.Awaits(r.View(), n) {
			t.Errorf("after the TTL: %v", edge.Traffic(r.View(), n))
		}
		r.Must(state.UpdateNode{Node: "n1", Draining: new(false)})
		lead(time.Minute)
		r.Must(state.UpdateNode{Node: "n1", Draining: new(true)})
		lead(10 * time.Second)
		r.Open = func(context.Context, *state.DNSProvider, string) (Set, error) { return nil, errors.New("away") }
		if waited := edge.Awaits(r.View(), n); !waited || lead(time.Hour).Problem == "" || edge.Awaits(r.View(), n) {
			t.Errorf("with a provider that fails after the removal: %v, %v", waited, edge.Traffic(r.View(), n))
		}
	})
}
