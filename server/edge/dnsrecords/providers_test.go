package dnsrecords

import (
	"encoding/json"
	"encoding/xml"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
)

// fakeZone is the zone example.test behind the APIs of providers, as their documentation describes them. It is a
// transport, so no request leaves the process.
type fakeZone struct {
	http.ServeMux
	records []fakeRecord
	lastID  int
}

type fakeRecord struct {
	id                int
	name, kind, value string // the name is relative
	ttl               int
}

func (z *fakeZone) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	if login := r.Header.Get("Authorization"); login != "Bearer token" && !strings.Contains(login, "Credential=token/") {
		http.Error(w, "wrong login", http.StatusUnauthorized)
	} else {
		r = r.Clone(r.Context())
		r.Host = r.URL.Host
		z.ServeHTTP(w, r)
	}
	return w.Result(), nil
}

func (z *fakeZone) add(name, kind, value string, ttl int) {
	z.lastID++
	z.records = append(z.records, fakeRecord{z.lastID, name, kind, value, ttl})
}

func (z *fakeZone) remove(match func(fakeRecord) bool) {
	z.records = slices.DeleteFunc(z.records, match)
}

func (z *fakeZone) setTTL(match func(fakeRecord) bool, ttl int) {
	for i, r := range z.records {
		if match(r) {
			z.records[i].ttl = ttl
		}
	}
}

// values is like bind.Server.Records.
func (z *fakeZone) values(name string) (list []string) {
	for _, r := range z.records {
		if r.name+".example.test" == name {
			list = append(list, fmt.Sprintf("%s/%d", r.value, r.ttl))
		}
	}
	slices.Sort(list)
	return list
}

// list prints the records in a format, into a list in JSON. It ignores filters, as a provider may for a wildcard.
func (z *fakeZone) list(key, format string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		var all []string
		for _, r := range z.records {
			all = append(all, fmt.Sprintf(format, r.id, r.name, r.kind, r.value, r.ttl))
		}
		fmt.Fprintf(w, `{%q: [%s]}`, key, strings.Join(all, ","))
	}
}

// zones prints a list of zones by name.
func zones(key string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		found := map[string]string{"example.test": `{"id": "Z1", "ttl": 3600}`}[r.FormValue("name")]
		fmt.Fprintf(w, `{%q: [%s]}`, key, found)
	}
}

type fakeBody struct {
	Type, Name, Content, Data string
	TTL                       int
	Records                   []struct{ Value string }
}

func (z *fakeZone) change(pattern string, do func(r *http.Request, b fakeBody)) {
	z.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
		var b fakeBody
		if r.Method != http.MethodDelete && json.NewDecoder(r.Body).Decode(&b) != nil {
			w.WriteHeader(http.StatusBadRequest)
		}
		do(r, b)
		fmt.Fprint(w, `{"action": {"id": 1, "status": "running"}}`) // only Hetzner's answer is read
	})
}

// byID serves the changes of providers whose records have IDs.
func (z *fakeZone) byID(base string) {
	named := func(r *http.Request) func(fakeRecord) bool {
		return func(f fakeRecord) bool { return strconv.Itoa(f.id) == r.PathValue("id") }
	}
	z.change("POST "+base, func(_ *http.Request, b fakeBody) {
		z.add(strings.TrimSuffix(b.Name, ".example.test"), b.Type, b.Content+b.Data, b.TTL)
	})
	z.change("PATCH "+base+"/{id}", func(r *http.Request, b fakeBody) { z.setTTL(named(r), b.TTL) })
	z.change("DELETE "+base+"/{id}", func(r *http.Request, _ fakeBody) { z.remove(named(r)) })
}

func newFakeZone() *fakeZone {
	z := &fakeZone{}
	const cloudflare, ocean = "api.cloudflare.com/client/v4/zones", "api.digitalocean.com/v2/domains/example.test"
	z.HandleFunc("GET "+cloudflare, zones("result"))
	z.HandleFunc("GET "+cloudflare+"/Z1/dns_records",
		z.list("result", `{"id": "%d", "name": "%s.example.test", "type": %q, "content": %q, "ttl": %d}`))
	z.byID(cloudflare + "/Z1/dns_records")
	z.HandleFunc("GET "+ocean, func(http.ResponseWriter, *http.Request) {})
	z.HandleFunc("GET "+ocean+"/records", z.list("domain_records", `{"id": %d, "name": %q, "type": %q, "data": %q, "ttl": %d}`))
	z.byID(ocean + "/records")
	z.HandleFunc("GET api.hetzner.cloud/v1/actions/1", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `{"action": {"id": 1, "status": "success"}}`)
	})
	z.hetzner("api.hetzner.cloud/v1/zones")
	z.route53("route53.amazonaws.com/2013-04-01")
	return z
}

func (z *fakeZone) hetzner(base string) {
	z.HandleFunc("GET "+base, zones("zones"))
	z.HandleFunc("GET "+base+"/example.test/rrsets",
		z.list("rrsets", `{"zone": %d, "name": %q, "type": %q, "records": [{"value": %q}], "ttl": %d}`))
	z.change("POST "+base+"/example.test/rrsets/{name}/{type}/actions/{action}", func(r *http.Request, b fakeBody) {
		inSet := func(f fakeRecord) bool { return f.name == r.PathValue("name") && f.kind == r.PathValue("type") }
		switch r.PathValue("action") {
		case "add_records":
			if i := slices.IndexFunc(z.records, inSet); i >= 0 {
				b.TTL = z.records[i].ttl
			}
			z.add(r.PathValue("name"), r.PathValue("type"), b.Records[0].Value, b.TTL)
		case "remove_records":
			z.remove(func(f fakeRecord) bool { return inSet(f) && f.value == b.Records[0].Value })
		case "change_ttl":
			z.setTTL(inSet, b.TTL)
		}
	})
}

type awsSet struct {
	XMLName    xml.Name `xml:"ResourceRecordSet"`
	Name, Type string
	TTL        int
	Records    []struct{ Value string } `xml:"ResourceRecords>ResourceRecord"`
}

func (z *fakeZone) awsSets() (sets []awsSet) {
	for _, r := range z.records {
		name := strings.Replace(r.name, "*", `\052`, 1) + ".example.test."
		i := slices.IndexFunc(sets, func(s awsSet) bool { return s.Name == name && s.Type == r.kind })
		if i < 0 {
			i, sets = len(sets), append(sets, awsSet{Name: name, Type: r.kind, TTL: r.ttl})
		}
		sets[i].Records = append(sets[i].Records, struct{ Value string }{r.value})
	}
	return sets
}

func (z *fakeZone) route53(base string) {
	z.HandleFunc("GET "+base+"/hostedzonesbyname", func(w http.ResponseWriter, _ *http.Request) {
		const zone = "<HostedZone><Id>/hostedzone/%s</Id><Name>example.test.</Name><Config><PrivateZone>%t</PrivateZone></Config></HostedZone>"
		fmt.Fprintf(w, "<R><HostedZones>"+zone+zone+"</HostedZones></R>", "Z0", true, "Z1", false)
	})
	z.HandleFunc("GET "+base+"/hostedzone/Z1/rrset", func(w http.ResponseWriter, _ *http.Request) {
		sets, _ := xml.Marshal(z.awsSets())
		fmt.Fprintf(w, "<R><ResourceRecordSets>%s</ResourceRecordSets></R>", sets)
	})
	z.HandleFunc("POST "+base+"/hostedzone/Z1/rrset", func(w http.ResponseWriter, r *http.Request) {
		var batch struct {
			Changes []struct {
				Action string
				Set    awsSet `xml:"ResourceRecordSet"`
			} `xml:"ChangeBatch>Changes>Change"`
		}
		_ = xml.NewDecoder(r.Body).Decode(&batch) // the SDK has written it
		for _, c := range batch.Changes {
			name := strings.TrimSuffix(strings.Replace(c.Set.Name, `\052`, "*", 1), ".example.test.")
			before := len(z.records)
			z.remove(func(f fakeRecord) bool { return f.name == name && f.kind == c.Set.Type })
			if found := before - len(z.records); c.Action == "CREATE" && found > 0 || c.Action == "DELETE" && found != len(c.Set.Records) {
				http.Error(w, "<InvalidChangeBatch/>", http.StatusBadRequest)
				return
			}
			for _, v := range c.Set.Records {
				if c.Action == "CREATE" {
					z.add(name, c.Set.Type, v.Value, c.Set.TTL)
				}
			}
		}
		fmt.Fprint(w, "<R><ChangeInfo><Id>1</Id></ChangeInfo></R>")
	})
}
