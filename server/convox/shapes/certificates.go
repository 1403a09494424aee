package shapes

import (
	"slices"
	"strings"

	"slipway/api"
	"slipway/api/hostname"
)

// FindCertificate returns the certificate for some domains, with commas between them. Each domain has its own: the one
// that expires first stands for all, or one that is missing.
func FindCertificate(list []api.Certificate, domains, duration string) (out Certificate, err error) {
	if duration != "" {
		return out, api.Errorf(api.CodeConflict,
			"the manifest says how long a certificate should be valid: certificate.duration of the service")
	}
	var first *api.Certificate
	var hosts []string
	for host := range strings.SplitSeq(strings.ToLower(domains), ",") {
		host = strings.TrimSpace(host)
		i := slices.IndexFunc(list, func(r api.Certificate) bool { return r.ID == host })
		if i < 0 {
			return out, whyNotRequested(list, host)
		}
		hosts = append(hosts, host)
		if first == nil || list[i].Until.Before(first.Until) {
			first = &list[i]
		}
	}
	out = CertificateOf(*first)
	out.Domains = hosts
	return out, nil
}

// whyNotRequested returns the reason why the rack requests no certificate for a host.
func whyNotRequested(list []api.Certificate, host string) error {
	for _, c := range list {
		if !c.Automatic && slices.ContainsFunc(c.Hosts, func(name string) bool { return hostname.Covers(name, host) }) {
			return api.Errorf(api.CodeConflict, "the imported certificate %s covers %.80q, so the rack requests none; "+
				"for a domain in a manifest it does after: convox certs delete %[1]s", c.ID, host)
		}
	}
	return api.Errorf(api.CodeConflict,
		"no active release needs a certificate for %.80q; add the domain to a manifest, and the rack requests one", host)
}

// CheckIssuer returns an error if the rack does not request certificates from an issuer.
func CheckIssuer(directory, issuer string) error {
	if issuer == "letsencrypt" && strings.Contains(directory, ".letsencrypt.org/") {
		return nil
	}
	return api.Errorf(api.CodeConflict,
		"the rack requests certificates from %s, not from %.80q; to change that, use: slipway rack certs authority set",
		directory, issuer)
}
