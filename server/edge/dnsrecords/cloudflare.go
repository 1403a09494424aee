package dnsrecords

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/netip"
	"net/url"

	"slipway/server/steps/edge"
)

// cloudflare has a record for each address, with an ID.
type cloudflare struct {
	web
	name string
	ids  map[netip.Addr]string
}

type cloudflareRecord struct {
	ID      string `json:"id,omitempty"`
	Type    string `json:"type,omitempty"`
	Name    string `json:"name,omitempty"`
	Content string `json:"content,omitempty"`
	TTL     int64  `json:"ttl"`
	Proxied bool   `json:"proxied"`
}

// At Cloudflare, the TTL 1 means "automatic", which is five minutes.
const cloudflareAuto, cloudflareAutoTTL = 1, 300

func openCloudflare(ctx context.Context, client *http.Client, v map[string]string, name string) (Set, error) {
	w := web{client, "https://api.cloudflare.com/client/v4", bearer(v["CLOUDFLARE_DNS_API_TOKEN"])}
	zones := w
	zones.login = bearer(cmp.Or(v["CLOUDFLARE_ZONE_API_TOKEN"], v["CLOUDFLARE_DNS_API_TOKEN"]))
	if v["CLOUDFLARE_DNS_API_TOKEN"] == "" {
		w.login = http.Header{"X-Auth-Key": {v["CLOUDFLARE_API_KEY"]}, "X-Auth-Email": {v["CLOUDFLARE_EMAIL"]}}
		zones = w
	}
	for zone := range zonesOf(name) {
		found, err := get[struct{ Result []struct{ ID string } }](ctx, zones, "/zones?name="+zone)
		if err != nil {
			return nil, err
		}
		if len(found.Result) > 0 {
			w.base += "/zones/" + url.PathEscape(found.Result[0].ID)
			return &cloudflare{web: w, name: name}, nil
		}
	}
	return nil, noZone(name)
}

// List implements Set.
func (c *cloudflare) List(ctx context.Context) ([]edge.Record, error) {
	found, err := get[struct{ Result []cloudflareRecord }](ctx, c.web,
		"/dns_records?per_page=500&name="+url.QueryEscape(c.name))
	l := listing{err: err}
	c.ids = map[netip.Addr]string{}
	for _, r := range found.Result {
		if r.Name != c.name {
			continue
		}
		if r.TTL == cloudflareAuto {
			r.TTL = cloudflareAutoTTL
		}
		c.ids[l.add(r.Type, r.Content, r.TTL)] = r.ID
		if r.Proxied {
			return nil, errors.New("the name has a proxied record, and the rack writes plain ones; switch it to DNS only")
		}
	}
	return l.records, l.err
}

// Put implements Set.
func (c *cloudflare) Put(ctx context.Context, r edge.Record) error {
	if r.TTL.Seconds() == cloudflareAuto {
		return errors.New("a TTL of 1s means five minutes there; use --ttl 60s")
	}
	if id := c.ids[r.Addr]; id != "" {
		return send(ctx, c.web, http.MethodPatch, "/dns_records/"+url.PathEscape(id), cloudflareRecord{TTL: seconds(r)})
	}
	return send(ctx, c.web, http.MethodPost, "/dns_records",
		cloudflareRecord{Type: typeOf(r.Addr), Name: c.name, Content: r.Addr.String(), TTL: seconds(r)})
}

// Remove implements Set.
func (c *cloudflare) Remove(ctx context.Context, r edge.Record) error {
	_, err := c.do(ctx, http.MethodDelete, "/dns_records/"+url.PathEscape(c.ids[r.Addr]), nil)
	return err
}
