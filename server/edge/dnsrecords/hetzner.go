package dnsrecords

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"time"

	"slipway/server/steps/edge"
	"slipway/server/term"
)

// actionEvery is how often the rack asks whether an action has ended.
const actionEvery = 500 * time.Millisecond

// hetzner has a set of records for each name and type, which actions change.
type hetzner struct {
	web      // of the zone
	account  web
	relative string
	ttl      int64 // of the zone, for sets without their own
	listed   []edge.Record
}

type hetznerSet struct {
	Name    string         `json:"name,omitempty"`
	Type    string         `json:"type,omitempty"`
	TTL     int64          `json:"ttl,omitempty"`
	Records []hetznerValue `json:"records,omitempty"`
}

type hetznerValue struct {
	Value string `json:"value"`
}

func openHetzner(ctx context.Context, client *http.Client, v map[string]string, name string) (Set, error) {
	w := web{client, "https://api.hetzner.cloud/v1", bearer(v["HETZNER_API_TOKEN"])}
	for zone := range zonesOf(name) {
		found, err := get[struct{ Zones []struct{ TTL int64 } }](ctx, w, "/zones?name="+zone)
		if err != nil {
			return nil, err
		}
		if len(found.Zones) > 0 {
			h := &hetzner{web: w, account: w, relative: relative(name, zone), ttl: found.Zones[0].TTL}
			h.base += "/zones/" + zone
			return h, nil
		}
	}
	return nil, noZone(name)
}

// List implements Set.
func (h *hetzner) List(ctx context.Context) ([]edge.Record, error) {
	found, err := get[struct{ RRSets []hetznerSet }](ctx, h.web, "/rrsets?name="+url.QueryEscape(h.relative))
	l := listing{err: err}
	for _, set := range found.RRSets {
		for _, r := range set.Records {
			if set.Name == h.relative {
				l.add(set.Type, r.Value, cmp.Or(set.TTL, h.ttl))
			}
		}
	}
	h.listed = l.records
	return l.records, l.err
}

type hetznerAction struct {
	Action struct {
		ID     int64
		Status string
		Error  struct{ Message string }
	}
}

// act starts an action, and waits for its end.
func (h *hetzner) act(ctx context.Context, r edge.Record, action string, set hetznerSet) error {
	body, err := json.Marshal(set)
	if err == nil {
		body, err = h.do(ctx, http.MethodPost, "/rrsets/"+h.relative+"/"+typeOf(r.Addr)+"/actions/"+action, body)
	}
	var a hetznerAction
	if err == nil {
		err = json.Unmarshal(body, &a)
	}
	for first := true; err == nil && a.Action.Status == "running"; first = false {
		if !first {
			term.Sleep(ctx, actionEvery)
		}
		a, err = get[hetznerAction](ctx, h.account, fmt.Sprint("/actions/", a.Action.ID))
	}
	if err == nil && a.Action.Status == "error" {
		return fmt.Errorf("%s: %s", action, a.Action.Error.Message)
	}
	return err
}

// Put implements Set. A set that exists keeps its TTL when it gets a record; the next Put changes that.
func (h *hetzner) Put(ctx context.Context, r edge.Record) error {
	if slices.ContainsFunc(h.listed, func(l edge.Record) bool { return l.Addr == r.Addr }) {
		return h.act(ctx, r, "change_ttl", hetznerSet{TTL: seconds(r)})
	}
	set := hetznerSet{Records: []hetznerValue{{r.Addr.String()}}}
	if !slices.ContainsFunc(h.listed, func(l edge.Record) bool { return l.Addr.Is4() == r.Addr.Is4() }) {
		set.TTL = seconds(r)
	}
	return h.act(ctx, r, "add_records", set)
}

// Remove implements Set.
func (h *hetzner) Remove(ctx context.Context, r edge.Record) error {
	return h.act(ctx, r, "remove_records", hetznerSet{Records: []hetznerValue{{r.Addr.String()}}})
}
