package convox

import (
	"encoding/json"
	"net/http"
	"slices"
	"strings"

	"slipway/api"
	"slipway/server/convox/shapes"
)

// pemMax is the maximum length of certificates in a parameter, in bytes.
const pemMax = 64 << 10

func certificateRoutes() []route {
	return []route{
		{
			method: "GET", path: "/certificates", summary: "List the certificates for domains, and the domains without one",
			right: rightAdmin, calls: []string{"ListCertificates"},
			params: []param{{name: "generated", in: inForm, kind: kindBool, doc: "only those that the rack requests itself"}},
			answer: []shapes.Certificate{}, serve: func(c *call) error {
				list, err := c.rack.Certificates(c)
				list = slices.DeleteFunc(list, func(r api.Certificate) bool { return !r.Automatic && c.flag("generated", false) })
				return c.json(shapes.ConvertAll(list, shapes.CertificateOf), err)
			},
		},
		{
			method: "POST", path: "/certificates", summary: "Import a certificate", right: rightAdmin,
			calls: []string{"PutCertificate"},
			params: []param{
				{name: "pub", in: inForm, required: true, most: pemMax, doc: "the certificate, in PEM"},
				{name: "key", in: inForm, required: true, most: pemMax, doc: "its key, in PEM"},
				{name: "chain", in: inForm, most: pemMax, doc: "the CA certificates of its chain, in PEM"},
			},
			answer: shapes.Certificate{}, serve: func(c *call) error {
				file := c.text("pub") + "\n" + c.text("chain") + "\n" + c.text("key")
				r, err := c.rack.ImportCertificate(c, []byte(file), "")
				if err != nil {
					return err
				}
				return c.json(shapes.CertificateOf(r), nil)
			},
		},
		{
			method: "POST", path: "/certificates/generate", summary: "Find the certificate that the rack requests for a domain",
			right: rightAdmin, calls: []string{"ListCertificates", "GetCertificateAuthority"},
			params: []param{
				{name: "domains", in: inForm, required: true,
					doc: "domains, with commas between them, which active releases must have"},
				{name: "issuer", in: inForm, doc: "letsencrypt, if that is the ACME CA of the rack"},
				{name: "duration", in: inForm, doc: "refused: set it in the manifest"},
			},
			answer: shapes.Certificate{}, serve: findCertificate,
		},
		{
			method: "DELETE", path: "/certificates/{id}", summary: "Remove a certificate", right: rightAdmin,
			calls: []string{"RemoveCertificate"},
			serve: func(c *call) error { return c.ok(c.rack.RemoveCertificate(c, c.text("id"))) },
		},
		{
			method: "POST", path: "/certificates/{id}/renew", summary: "Renew a certificate, or those of an app",
			right: rightAdmin, calls: []string{"ListDomains", "ListCertificates", "RenewCertificate"}, serve: renewCertificates,
		},
	}
}

// serviceCertificateRoutes say which certificate a service gets, and who proves wildcards.
func serviceCertificateRoutes() []route {
	return []route{
		{
			method: "PUT", path: "/apps/{app}/ssl/{service}/{port}",
			summary: "Choose the certificate for the domains of a service",
			right:   rightDeploy, calls: []string{"ListServices", "UseCertificate"},
			params: []param{{name: "id", in: inForm, required: true, doc: "ID of the certificate"}},
			serve: func(c *call) error {
				list, err := c.rack.Services(c, c.app())
				if err == nil {
					err = shapes.CheckTLSPort(list, c.service(), c.number("port", 0))
				}
				if err != nil {
					return err
				}
				return c.ok(c.rack.UseCertificate(c, c.app(), c.service(), c.text("id")))
			},
		},
		{
			method: "GET", path: "/letsencrypt/config", summary: "List the DNS providers for wildcards", right: rightAdmin,
			calls: []string{"ListDNSProviders"}, answer: shapes.LetsEncrypt{}, serve: func(c *call) error {
				list, err := c.rack.DNSProviders(c)
				return c.json(shapes.LetsEncryptOf(list), err)
			},
		},
		{
			method: "PUT", path: "/letsencrypt/config", summary: "Set the DNS providers for wildcards", right: rightAdmin,
			calls: []string{"ListDNSProviders", "PutDNSProvider", "RemoveDNSProvider"},
			body:  "the answer of the GET request with changes, as JSON", serve: setLetsEncrypt,
		},
	}
}

// findCertificate returns the certificate that the rack requests for a domain, or has requested.
func findCertificate(c *call) error {
	if issuer := c.text("issuer"); issuer != "" {
		a, err := c.rack.CertificateAuthority(c)
		if err == nil {
			err = shapes.CheckIssuer(a.Directory, issuer)
		}
		if err != nil {
			return err
		}
	}
	list, err := c.rack.Certificates(c)
	if err != nil {
		return err
	}
	found, err := shapes.FindCertificate(list, c.text("domains"), c.text("duration"))
	return c.json(found, err)
}

// renewCertificates renews one certificate. Clients of v3 name an app instead, to renew all those that the rack
// requested for it.
func renewCertificates(c *call) error {
	id := c.text("id")
	if strings.ContainsAny(id, ".:") {
		return c.ok(c.rack.RenewCertificate(c, id))
	}
	domains, err := c.rack.Domains(c, api.AppName(id))
	if err != nil {
		return err
	}
	list, err := c.rack.Certificates(c)
	list = slices.DeleteFunc(list, func(r api.Certificate) bool {
		ofApp := slices.ContainsFunc(domains, func(d api.Domain) bool { return d.Host == r.ID && string(d.App) == id })
		return !ofApp || !r.Automatic || r.Until.IsZero()
	})
	if err == nil && len(list) == 0 {
		err = api.Errorf(api.CodeNotFound, "the rack has requested no certificate for app %s; see: slipway rack certs", id)
	}
	for i := 0; i < len(list) && err == nil; i++ {
		err = c.rack.RenewCertificate(c, list[i].ID)
	}
	return c.ok(err)
}

// setLetsEncrypt sets the DNS providers. Those that leave go last, because new ones may need their login.
func setLetsEncrypt(c *call) error {
	list, err := c.rack.DNSProviders(c)
	if err != nil {
		return err
	}
	var config shapes.LetsEncrypt
	if err := json.NewDecoder(http.MaxBytesReader(c.w, c.r.Body, formMax)).Decode(&config); err != nil {
		return api.Errorf(api.CodeInvalid, "the DNS providers in the request are no JSON as in the answer of GET: %w", err)
	}
	changes, err := config.Changes(list)
	for i := 0; i < len(changes) && err == nil; i++ {
		if change := &changes[i]; change.Remove {
			err = c.rack.RemoveDNSProvider(c, change.Name)
		} else {
			_, err = c.rack.ChangeDNSProvider(c, change.Name, change.Domains, change.Variables)
			if change.Variables["AWS_ASSUME_ROLE_ARN"] != "" && api.CodeOf(err) == api.CodeInvalid {
				err = api.Errorf(api.CodeInvalid, "%w; for the keys that take the role, use: slipway rack certs dns set route53 FILE",
					err)
			}
		}
	}
	return c.ok(err)
}
