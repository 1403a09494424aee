package certificates

import (
	"maps"
	"slices"
	"strings"

	"github.com/go-acme/lego/v4/challenge"
	"github.com/go-acme/lego/v4/providers/dns/cloudflare"
	"github.com/go-acme/lego/v4/providers/dns/digitalocean"
	"github.com/go-acme/lego/v4/providers/dns/hetzner"
	"github.com/go-acme/lego/v4/providers/dns/rfc2136"
	"github.com/go-acme/lego/v4/providers/dns/route53"

	"slipway/api"
)

// providerKind is a kind of DNS provider: the variables that it needs, those that it may have, and how to open it.
// Instead of needs, it can have all of instead.
type providerKind struct {
	needs, instead, may []string

	open func(v map[string]string) (challenge.Provider, error)
}

// providerCommand is the provider that runs a program on the server.
const providerCommand = "command"

// providerKinds are the providers, by name. Their variables are those of lego, so its documentation applies.
var providerKinds = map[string]providerKind{
	"cloudflare": {
		needs: []string{"CLOUDFLARE_DNS_API_TOKEN"}, may: []string{"CLOUDFLARE_ZONE_API_TOKEN"},
		instead: []string{"CLOUDFLARE_API_KEY", "CLOUDFLARE_EMAIL"},
		open: func(v map[string]string) (challenge.Provider, error) {
			c := cloudflare.NewDefaultConfig()
			c.AuthToken, c.ZoneToken = v["CLOUDFLARE_DNS_API_TOKEN"], v["CLOUDFLARE_ZONE_API_TOKEN"]
			c.AuthKey, c.AuthEmail = v["CLOUDFLARE_API_KEY"], v["CLOUDFLARE_EMAIL"]
			return cloudflare.NewDNSProviderConfig(c)
		},
	},
	providerCommand: {needs: []string{"COMMAND"}}, // see program
	"digitalocean": {
		needs: []string{"DO_AUTH_TOKEN"},
		open: func(v map[string]string) (challenge.Provider, error) {
			c := digitalocean.NewDefaultConfig()
			c.AuthToken = v["DO_AUTH_TOKEN"]
			return digitalocean.NewDNSProviderConfig(c)
		},
	},
	"hetzner": {
		needs: []string{"HETZNER_API_TOKEN"},
		open: func(v map[string]string) (challenge.Provider, error) {
			c := hetzner.NewDefaultConfig()
			c.APIToken = v["HETZNER_API_TOKEN"]
			return hetzner.NewDNSProviderConfig(c)
		},
	},
	"rfc2136": {
		needs: []string{"RFC2136_NAMESERVER"},
		may:   []string{"RFC2136_TSIG_ALGORITHM", "RFC2136_TSIG_KEY", "RFC2136_TSIG_SECRET"},
		open: func(v map[string]string) (challenge.Provider, error) {
			c := rfc2136.NewDefaultConfig()
			c.Nameserver = v["RFC2136_NAMESERVER"]
			c.TSIGKey, c.TSIGSecret = v["RFC2136_TSIG_KEY"], v["RFC2136_TSIG_SECRET"]
			if a := v["RFC2136_TSIG_ALGORITHM"]; a != "" {
				c.TSIGAlgorithm = a
			}
			return rfc2136.NewDNSProviderConfig(c)
		},
	},
	"route53": {
		// The library looks for a login of its own, also on the network, only if the access key is api.RoleKey.
		needs: []string{"AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"},
		may:   []string{"AWS_ASSUME_ROLE_ARN", "AWS_HOSTED_ZONE_ID"},
		open: func(v map[string]string) (challenge.Provider, error) {
			c := route53.NewDefaultConfig()
			c.WaitForRecordSetsChanged = false // the rack asks the name servers
			c.AccessKeyID, c.SecretAccessKey = keysOfAWS(v)
			c.HostedZoneID, c.Region = v["AWS_HOSTED_ZONE_ID"], "us-east-1" // the service is the same in all regions
			c.AssumeRoleArn = v["AWS_ASSUME_ROLE_ARN"]
			return route53.NewDNSProviderConfig(c)
		},
	},
}

// checkProvider returns the kind of a provider if the variables are right for it. "route53-shop" is of the kind
// "route53", for those with several logins there.
func checkProvider(name string, variables map[string]string) (providerKind, error) {
	before, _, _ := strings.Cut(name, "-")
	k, ok := providerKinds[before]
	if !ok || api.CheckName("DNS provider", name) != nil {
		known := slices.DeleteFunc(slices.Sorted(maps.Keys(providerKinds)),
			func(n string) bool { return n == providerCommand })
		return k, api.Errorf(api.CodeInvalid,
			"%q is no DNS provider that the rack knows; use one of %s, or your own program with %s",
			name, strings.Join(known, ", "), providerCommand)
	}
	needs := k.needs
	if slices.ContainsFunc(k.instead, func(n string) bool { return variables[n] != "" }) {
		needs = k.instead
	}
	if before == "route53" && usesRole(variables) {
		needs = nil
	}
	for _, n := range needs {
		if variables[n] == "" {
			return k, api.Errorf(api.CodeInvalid, "%s needs the variable %s; write it as %s=VALUE", name, n, n)
		}
	}
	all := slices.Concat(k.needs, k.may, k.instead)
	for n := range variables {
		if !slices.Contains(all, n) {
			return k, api.Errorf(api.CodeInvalid, "%s has no variable %s; it has %s",
				name, n, strings.Join(all, ", "))
		}
	}
	return k, nil
}

// usesRole reports whether variables ask for the role of the server at AWS, in the place of keys.
func usesRole(v map[string]string) bool {
	return v["AWS_ACCESS_KEY_ID"] == api.RoleKey && v["AWS_SECRET_ACCESS_KEY"] == ""
}

// keysOfAWS returns the keys in variables; none for the role of the server.
func keysOfAWS(v map[string]string) (access, secret string) {
	if usesRole(v) {
		return "", ""
	}
	return v["AWS_ACCESS_KEY_ID"], v["AWS_SECRET_ACCESS_KEY"]
}
