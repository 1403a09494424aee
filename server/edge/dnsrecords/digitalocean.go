package dnsrecords

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"

	"slipway/server/steps/edge"
)

// digitalOcean has a record for each address, with an ID.
type digitalOcean struct {
	web
	name, relative string
	ids            map[netip.Addr]int64
}

type digitalOceanRecord struct {
	ID   int64  `json:"id,omitempty"`
	Type string `json:"type"`
	Name string `json:"name"`
	Data string `json:"data"`
	TTL  int64  `json:"ttl"`
}

func openDigitalOcean(ctx context.Context, client *http.Client, v map[string]string, name string) (Set, error) {
	for zone := range zonesOf(name) {
		w := web{client, "https://api.digitalocean.com/v2/domains/" + zone, bearer(v["DO_AUTH_TOKEN"])}
		if _, err := w.do(ctx, http.MethodGet, "", nil); !errors.Is(err, errNotFound) {
			return &digitalOcean{web: w, name: name, relative: relative(name, zone)}, err
		}
	}
	return nil, noZone(name)
}

// List implements Set.
func (d *digitalOcean) List(ctx context.Context) ([]edge.Record, error) {
	found, err := get[struct {
		Records []digitalOceanRecord `json:"domain_records"`
	}](ctx, d.web, "/records?per_page=200&name="+url.QueryEscape(d.name))
	l := listing{err: err}
	d.ids = map[netip.Addr]int64{}
	for _, r := range found.Records {
		if r.Name == d.relative {
			d.ids[l.add(r.Type, r.Data, r.TTL)] = r.ID
		}
	}
	return l.records, l.err
}

// Put implements Set.
func (d *digitalOcean) Put(ctx context.Context, r edge.Record) error {
	record := digitalOceanRecord{Type: typeOf(r.Addr), Name: d.relative, Data: r.Addr.String(), TTL: seconds(r)}
	if id, there := d.ids[r.Addr]; there {
		return send(ctx, d.web, http.MethodPatch, fmt.Sprint("/records/", id), record)
	}
	return send(ctx, d.web, http.MethodPost, "/records", record)
}

// Remove implements Set.
func (d *digitalOcean) Remove(ctx context.Context, r edge.Record) error {
	_, err := d.do(ctx, http.MethodDelete, fmt.Sprint("/records/", d.ids[r.Addr]), nil)
	return err
}
