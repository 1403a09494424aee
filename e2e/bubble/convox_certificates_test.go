package bubble

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"math/big"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"
)

// certificateForm is what "convox certs import" sends for a certificate of a host.
func certificateForm(t *testing.T, host string) url.Values {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), DNSNames: []string{host},
		NotBefore: time.Date(1999, 1, 1, 0, 0, 0, 0, time.UTC), NotAfter: time.Date(2049, 1, 1, 0, 0, 0, 0, time.UTC),
	}
	cert, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	secret, err := x509.MarshalECPrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	text := func(kind string, der []byte) []string {
		return []string{string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))}
	}
	return url.Values{"pub": text("CERTIFICATE", cert), "key": text("EC PRIVATE KEY", secret)}
}

const importedCertificate = `{"id":"imported:www.example.com","domain":"www.example.com","domains":\["www.example.com"\],"expiration":"2049-01-01T00:00:00Z","status":""}`

// certificateDay has no authority, so the rack requests nothing.
func certificateDay(t *testing.T) []ask {
	form := certificateForm(t, "www.example.com")
	waits := `{"id":"other.example.com","domain":"other.example.com","domains":\["other.example.com"\],"expiration":"0001-01-01T00:00:00Z","status":"the rack has no ACME CA to request it from; set one: slipway rack certs authority set"}`
	const generate, renew = "POST /certificates/generate", "POST /certificates/{id}/renew"
	return []ask{
		{row: "POST /certificates", form: form, want: "^" + importedCertificate + "\n$"},
		{row: "POST /certificates", form: url.Values{"pub": form["pub"]}, status: 400, want: "parameter required: key"},
		{row: "POST /certificates", form: url.Values{"pub": form["pub"], "key": form["pub"]}, status: 400, want: "^there is no key in the file"},
		{row: "GET /certificates", want: `^\[` + importedCertificate + "," + waits + `\]\n$`},
		{row: "GET /certificates", query: "generated=true", want: `^\[` + waits + `\]\n$`},
		{row: "GET /certificates", form: url.Values{"generated": {"true"}}, want: `^\[` + waits + `\]\n$`}, // as the CLI sends it
		{row: generate, form: url.Values{"domains": {"www.example.com"}}, status: 409, want: "^the imported certificate imported:www.example.com covers"},
		{row: generate, form: url.Values{"domains": {"other.example.com"}}, want: "^" + waits + "\n$"},
		{row: generate, form: url.Values{"domains": {"nobody.example.com"}}, status: 409, want: "add the domain to a manifest"},
		{row: generate, form: url.Values{"domains": {"other.example.com,nobody.example.com"}}, status: 409, want: `for "nobody.example.com"; add`},
		{row: generate, form: url.Values{"domains": {"other.example.com"}, "issuer": {"letsencrypt"}}, status: 404, want: "set an ACME CA with"},
		{row: generate, form: url.Values{"domains": {"other.example.com"}, "duration": {"2160h"}}, status: 409, want: "certificate.duration of the service"},
		{row: renew, path: "/certificates/other.example.com/renew", status: 409, want: "^the rack requests no certificates; set an ACME CA"},
		{row: renew, path: "/certificates/other/renew", status: 404, want: "^the rack has requested no certificate for app other"},
		{row: renew, path: "/certificates/nope/renew", status: 404, want: `^no such app: "nope"`},
		{row: "POST /certificates", form: certificateForm(t, "other.example.com"), want: `^{"id":"imported:other.example.com"`},
		{row: chooses, path: "/apps/other/ssl/api/80", form: url.Values{"id": {"imported:other.example.com"}}, status: 400, want: "certificate on port 443, not on 80; use api:443"},
		{row: chooses, path: "/apps/other/ssl/api/443", form: url.Values{"id": {"imported:www.example.com"}}, status: 400, want: "is for www.example.com, and service api has other domains: other.example.com"},
		{row: chooses, path: "/apps/other/ssl/api/443", form: url.Values{"id": {"nope"}}, status: 404, want: `^certificate "nope" not found`},
		{row: chooses, path: "/apps/other/ssl/api/443", form: url.Values{"id": {"imported:other.example.com"}}, want: "^ok\n$"},
		{row: "GET /apps/{app}/services", path: "/apps/other/services", want: `{"balancer":80,"certificate":"","container":3000},{"balancer":443,"certificate":"imported:other.example.com","container":3000}`},
		{row: "DELETE /certificates/{id}", path: "/certificates/www.example.com", status: 404, want: `^certificate "www.example.com" not found`},
		{row: "DELETE /certificates/{id}", path: "/certificates/imported:www.example.com", want: "^ok\n$"},
		{row: getSolvers, want: `^{"role":"","solvers":\[\]}\n$`},
		{row: setSolvers, body: `{"solvers":`, status: 400, want: "no JSON as in the answer of GET"},
		{row: setSolvers, body: `{"solvers":[{"id":1,"dns-zones":["example.com"]}]}`, status: 400, want: "solver 1 has neither route53 nor cloudflare"},
		{row: setSolvers, body: `{"solvers":[{"id":2000,"route53":{"role":"r"}}]}`, status: 400, want: "solver ID 2000 is not within 1 to 1000"},
		{row: setSolvers, body: solversOf(aws), status: 400, want: "needs the variable AWS_ACCESS_KEY_ID.*slipway rack certs dns set route53"},
		{row: setSolvers, body: solversOf(cloudflare), want: "^ok\n$"},
	}
}

const (
	chooses                = "PUT /apps/{app}/ssl/{service}/{port}"
	getSolvers, setSolvers = "GET /letsencrypt/config", "PUT /letsencrypt/config"

	// What clients of v3 send for new DNS providers, and what the rack answers.
	aws = `{"id":2,"dns-zones":["example.org"],"route53":{"hosted-zone-id":"","region":"","role":"arn:aws:iam::1:role/dns"}}`

	cloudflare = `{"id":1,"dns-zones":["example.com","example.net"],"route53":null,"cloudflare":{"api-token-secret-ref-name":"cloudflare-dns-credential-1",` +
		`"api-token-secret-ref-key":"api-token","api-token":"secret","api-key-secret-ref-name":null,"api-key-secret-ref-key":null,"email":null}}`
	cloudflareShown = `{"id":1,"dns-zones":["example.com","example.net"],"route53":null,"cloudflare":` +
		`{"api-token-secret-ref-key":"api-token","api-token-secret-ref-name":"cloudflare-1","email":""}}`
	// Older clients leave out what they do not know.
	cloudflareUnknown = `{"id":1,"dns-zones":["example.com"],"route53":null}`
)

func solversOf(list ...string) string {
	return `{"role":"","solvers":[` + strings.Join(list, ",") + `]}`
}

func certificateVerbs(t *testing.T) []verb {
	return []verb{
		{"certs import www.crt www.key", []ask{
			{row: "GET /system", want: "version"}, {row: "POST /certificates", form: certificateForm(t, "www.example.com"), want: "^" + importedCertificate},
		}},
		{"certs", []ask{{row: "GET /certificates", want: `^\[` + importedCertificate + `\]`}}},
		{"letsencrypt dns cloudflare add --id 1 --dns-zones example.com,example.net --api-token secret", []ask{
			{only: v3, row: getSolvers, want: "^" + regexp.QuoteMeta(solversOf()) + "\n$"},
			{only: v3, row: setSolvers, body: solversOf(cloudflare), want: "^ok\n$"},
		}},
		{"letsencrypt dns cloudflare list", []ask{{only: v3, row: getSolvers, want: "^" + regexp.QuoteMeta(solversOf(cloudflareShown)) + "\n$"}}},
		{"letsencrypt dns cloudflare update --id 1 --dns-zones example.com", []ask{
			{only: v3, row: getSolvers, want: "cloudflare-1"},
			{only: v3, row: setSolvers, body: solversOf(strings.Replace(cloudflareShown, `,"example.net"`, "", 1)), want: "^ok\n$"},
		}},
		{"letsencrypt dns route53 add --id 2 --dns-zones example.org --role arn:aws:iam::1:role/dns", []ask{
			{only: v3, row: getSolvers, want: `"dns-zones":\["example.com"\]`},
			{only: v3, row: setSolvers, body: solversOf(cloudflareUnknown, aws), status: 400, want: "AWS_ACCESS_KEY_ID.*slipway rack certs dns set route53"},
		}},
		{"letsencrypt dns cloudflare delete --id 1", []ask{
			{only: v3, row: getSolvers, want: "cloudflare-1"}, {only: v3, row: setSolvers, body: solversOf(), want: "^ok\n$"},
			{only: v3, row: getSolvers, want: "^" + regexp.QuoteMeta(solversOf()) + "\n$"},
		}},
		{"certs delete imported:www.example.com", []ask{{row: "DELETE /certificates/{id}", path: "/certificates/imported:www.example.com", want: "^ok\n$"}}},
	}
}
