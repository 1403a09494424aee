package certificates

import (
	"strings"
	"testing"
)

// TestCheck: what is wrong with a DNS provider is said when somebody names it.
func TestCheck(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ name, variables, want string }{
		{"cloudflare", "CLOUDFLARE_DNS_API_TOKEN=a", ""},
		{"cloudflare-2", "CLOUDFLARE_API_KEY=a CLOUDFLARE_EMAIL=ops@example.com", ""},
		{"cloudflare", "CLOUDFLARE_API_KEY=a", "cloudflare needs the variable CLOUDFLARE_EMAIL"},
		{"route53-shop", "AWS_ACCESS_KEY_ID=a AWS_SECRET_ACCESS_KEY=b AWS_ASSUME_ROLE_ARN=arn:aws:iam::1:role/dns", ""},
		{"route53-", "AWS_ACCESS_KEY_ID=a AWS_SECRET_ACCESS_KEY=b", `"route53-" is no DNS provider`},
		{"digitalocean", "DO_AUTH_TOKEN=a", ""},
		{"hetzner", "HETZNER_API_TOKEN=a", ""},
		{"rfc2136", "RFC2136_NAMESERVER=127.0.0.1:53 RFC2136_TSIG_KEY=k RFC2136_TSIG_SECRET=c2VjcmV0 RFC2136_TSIG_ALGORITHM=hmac-sha256", ""},
		{"route53", "AWS_ACCESS_KEY_ID=a AWS_SECRET_ACCESS_KEY=b", ""},
		{"command", "COMMAND=/bin/sh", ""},
		{"command", "COMMAND=sh", "COMMAND=sh is not in /bin"},
		{"command", "COMMAND=/bin/../sbin/reboot", "is not in /bin; put the program there"},
		{"command", "COMMAND=/bin/nothing", "is no program on this server"},
		{"route53", "AWS_ACCESS_KEY_ID=a", "route53 needs the variable AWS_SECRET_ACCESS_KEY"},
		{"cloudflare", "CLOUDFLARE_DNS_API_TOKEN=a TOKEN=b", "cloudflare has no variable TOKEN; it has CLOUDFLARE_DNS_API_TOKEN"},
		{"gandi", "", `"gandi" is no DNS provider that the rack knows; use one of cloudflare, digitalocean, hetzner, rfc2136, route53`},
		{"rfc2136", "RFC2136_NAMESERVER=127.0.0.1 RFC2136_TSIG_ALGORITHM=rot13", "rot13"},
	} {
		variables := map[string]string{}
		for pair := range strings.FieldsSeq(c.variables) {
			name, value, _ := strings.Cut(pair, "=")
			variables[name] = value
		}
		err := NewDNS(DNSConfig{Programs: "/bin"}).Check(c.name, variables)
		if c.want == "" && err != nil || c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s %s: %v, want %q", c.name, c.variables, err, c.want)
		}
	}
}
