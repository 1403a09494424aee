package dnsrecords

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"net/netip"
	"strings"
	"time"

	"slipway/server/steps/edge"
)

// Set is the A and AAAA records of one name at a DNS provider. Put and Remove rely on the last List.
type Set interface {
	List(ctx context.Context) ([]edge.Record, error)
	// Put adds a record, or changes its TTL. Remove removes one. Both leave all others as they are.
	Put(ctx context.Context, r edge.Record) error
	Remove(ctx context.Context, r edge.Record) error
}

// Open returns the records of a name at a provider, whose variables the caller has checked. Providers with an API get
// their requests through client.
func Open(ctx context.Context, client *http.Client, provider string, v map[string]string, name string) (Set, error) {
	switch kind, _, _ := strings.Cut(provider, "-"); kind {
	case "cloudflare":
		return openCloudflare(ctx, client, v, name)
	case "command":
		return program{path: v["COMMAND"], name: name + "."}, nil
	case "digitalocean":
		return openDigitalOcean(ctx, client, v, name)
	case "hetzner":
		return openHetzner(ctx, client, v, name)
	case "rfc2136":
		return openRFC2136(ctx, v, name)
	case "route53":
		return openRoute53(ctx, client, v, name)
	}
	return nil, errors.New("the rack cannot change A records there; use your own program, with the provider command")
}

// errAlias is the error for a name that cannot have records of its own.
var errAlias = errors.New("the name is an alias (CNAME); remove that record, or add the name that it leads to")

// zonesOf iterates over the zones that a name may be in, the nearest first.
func zonesOf(name string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for zone := strings.TrimPrefix(name, "*."); zone != "" && yield(zone); {
			_, zone, _ = strings.Cut(zone, ".")
		}
	}
}

func noZone(name string) error {
	return fmt.Errorf("this login has no zone for %s; check the name, and the rights of the login", name)
}

// relative returns a name as its zone writes it.
func relative(name, zone string) string {
	if name == zone {
		return "@"
	}
	return strings.TrimSuffix(name, "."+zone)
}

func typeOf(addr netip.Addr) string {
	if addr.Is4() {
		return "A"
	}
	return "AAAA"
}

func seconds(r edge.Record) int64 { return int64(r.TTL / time.Second) }

// listing collects the records that a provider lists for a name.
type listing struct {
	records []edge.Record
	err     error
}

// add adds a record. It returns its address if it is an A or AAAA record.
func (l *listing) add(kind, value string, ttl int64) (addr netip.Addr) {
	switch kind {
	case "CNAME":
		l.err = errAlias
	case "A", "AAAA":
		var err error
		if addr, err = netip.ParseAddr(value); err != nil || typeOf(addr) != kind {
			l.err = fmt.Errorf("it lists %.80q as the address of an %s record", value, kind)
		}
		l.records = append(l.records, edge.Record{Addr: addr, TTL: time.Duration(ttl) * time.Second})
	}
	return addr
}
