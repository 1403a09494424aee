package annotations

import (
	"slices"
	"strings"

	"slipway/api/pattern"
)

// Kind says how an annotation restricts access.
type Kind int

// The kinds. Those that give a balancer its addresses come before those that narrow them.
const (
	Harmless    Kind = iota
	Whitelist        // address ranges that are admitted
	Denylist         // address ranges that are refused
	Internal         // only private networks have access
	Firewall         // addresses that are kept elsewhere, as in a security group
	Password         // basic authentication with a Kubernetes secret
	AuthURL          // the server for forward auth
	AuthHeaders      // the headers that forward auth passes on
	AuthOther        // any other setting for a login
	Other            // a snippet, client certificates, a web application firewall, or something unknown
)

var (
	// proxies matches the prefixes of the annotations that ingress controllers read.
	proxies   = pattern.New(`ingress|nginx|haproxy|traefik|konghq|projectcontour`)
	balancers = pattern.New(`load-?balancer`)

	// unrelated matches the annotations of tools that have no say in who is admitted.
	unrelated = pattern.New(`^(?:[a-z.-]*cert-manager\.io|external-dns\.[a-z.]+|prometheus\.io|[a-z.]*datadoghq\.com)/`)
	// tuning matches the names, without their prefix, with which ingress controllers tune how requests are passed on.
	tuning = pattern.New(`^(?:proxy-|limit-|cors-|session-cookie-|affinity|upstream-|canary|client-|ssl-(?:redirect|ciphers|` +
		`prefer-|policy)|force-ssl-|hsts|enable-(?:cors|access-log|rewrite-log|open|global-auth)|opentracing-|` +
		`opentelemetry-|rewrite-target|app-root|use-|backend-protocol|load-balanc|service-upstream|server-alias|custom-h|` +
		`default-backend|permanent-redirect|temporal-redirect|from-to-www-|preserve-|x-forwarded-|connection-proxy-|` +
		`http2-|mirror-|satisfy|global-rate-limit|auth-realm|auth-cache-|auth-keepalive|health|target-|certificate-arn|` +
		`listen-ports|group\.|tags$|subnets$|success-codes|ip-address-type|timeout|websocket-|redirect-|router\.tls$)`)
	// restricting matches the words for which an unknown annotation of another tool may restrict access.
	restricting = pattern.New(`auth(?:$|[^o]|ori[sz])|(?:white|black|block)-?list|allow|deny|internal|private|` +
		`source-range|cidr|firewall|waf|acl|mtls|client-cert|snippet|security|restrict|oidc|jwt`)
	firewalls = pattern.New(`security-group|prefix-lists|allow-rules|allowed-(?:ip|service-tags)`)

	quoted = pattern.New(`"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|(?m:(?:^|\s)#.*$)`)
	// plainDirective matches the directives of nginx that only set response headers, sizes and timeouts.
	plainDirective = pattern.New(`^\s*(?:(?:add_header|more_(?:set|clear)_headers|proxy_hide_header|expires|charset|` +
		`gzip\w*|\w+_timeout|\w+_size|\w*buffer\w*)\s[^{}]*)?$`)
)

// kindOf classifies an annotation. An unknown one of an ingress controller may restrict access. One of another tool
// does so only if its name suggests it.
func kindOf(name, value string) Kind {
	owner, key, prefixed := strings.Cut(name, "/")
	if !prefixed {
		owner, key = "", name
	}
	value = strings.ToLower(value)
	if word := strings.Trim(value, `"'`); !strings.ContainsAny(word, " ;") {
		value = word
	}
	if unrelated.MatchString(name) {
		return Harmless
	}
	if kind, ok := knownKind(key, value); ok {
		return kind
	}
	switch proxy := proxies.MatchString(owner); {
	case value == "false" || value == "off", proxy && tuning.MatchString(key):
		return Harmless
	case firewalls.MatchString(key):
		return Firewall
	case strings.HasPrefix(key, "auth-") && !strings.HasPrefix(key, "auth-tls-"):
		return AuthOther
	case proxy || restricting.MatchString(key):
		return Other
	}
	return Harmless
}

// knownKind classifies the annotations whose meaning is known exactly.
func knownKind(key, value string) (kind Kind, known bool) {
	only := func(kind Kind, restricts bool) (Kind, bool) {
		if restricts {
			return kind, true
		}
		return Harmless, true
	}
	switch key {
	case "whitelist-source-range", "allowlist-source-range", "inbound-cidrs", "load-balancer-source-ranges":
		return Whitelist, true
	case "denylist-source-range":
		return Denylist, true
	case "scheme", "aws-load-balancer-scheme":
		return only(Internal, value != "internet-facing")
	case "aws-load-balancer-internal", "azure-load-balancer-internal", "oci-load-balancer-internal":
		return only(Internal, value != "false")
	case "load-balancer-type", "do-loadbalancer-network", "ingress.class":
		return only(Internal, value == "" || strings.Contains(value, "internal") || strings.Contains(value, "private"))
	case "azure-load-balancer-internal-subnet", "internal-load-balancer-subnet",
		"internal-load-balancer-allow-global-access", "aws-load-balancer-private-ipv4-addresses",
		"aws-load-balancer-manage-backend-security-group-rules", "ingress.allow-http":
		return Harmless, true
	case "auth-type":
		return only(Password, value != "none")
	case "auth-secret", "auth-secret-type":
		return Password, true
	case "auth-url":
		return AuthURL, true
	case "auth-response-headers":
		return AuthHeaders, true
	case "configuration-snippet", "server-snippet":
		return only(Other, value == "" || !isPlainSnippet(value))
	}
	return Harmless, false
}

// isPlainSnippet reports whether a piece of nginx configuration cannot refuse a request.
func isPlainSnippet(text string) bool {
	return !slices.ContainsFunc(strings.Split(quoted.ReplaceAllString(text, " "), ";"), func(directive string) bool {
		return !plainDirective.MatchString(directive)
	})
}
