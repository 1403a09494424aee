package certificates

import (
	"crypto/tls"
	"net/http"
	"strings"

	"github.com/mholt/acmez/v3"
	"github.com/mholt/acmez/v3/acme"

	"slipway/api"
)

// path is where CAs ask over HTTP (RFC 8555 §8.3).
const path = "/.well-known/acme-challenge/"

// Challenges are the answers of one route table. They are immutable.
type Challenges struct {
	http map[question]string
	tls  map[string]*tls.Config // by host
}

type question struct{ host, token string }

// NewChallenges prepares the answers. It reports challenges that it cannot answer, and leaves them out.
func NewChallenges(list []api.Challenge, problem func(format string, args ...any)) Challenges {
	a := Challenges{http: make(map[question]string), tls: make(map[string]*tls.Config)}
	for _, c := range list {
		switch c.Type {
		case api.ChallengeHTTP:
			a.http[question{c.Host, c.Token}] = c.Answer
		case api.ChallengeTLS:
			cert, err := acmez.TLSALPN01ChallengeCert(acme.Challenge{
				Identifier: acme.Identifier{Type: "dns", Value: c.Host}, KeyAuthorization: c.Answer,
			})
			if err != nil {
				problem("challenge for host %q: %v", c.Host, err)
				continue
			}
			a.tls[c.Host] = &tls.Config{
				MinVersion:             tls.VersionTLS12,
				NextProtos:             []string{acmez.ACMETLS1Protocol},
				Certificates:           []tls.Certificate{*cert},
				SessionTicketsDisabled: true, // a resumed session would not show the certificate
			}
		default:
			problem("challenge for host %q: type %q is unknown", c.Host, c.Type)
		}
	}
	return a
}

// HTTP returns the answer to a request, and false for every request that is no question of the table. The app may have
// an ACME client of its own, which answers the others.
func (a Challenges) HTTP(r *http.Request, host string) (answer string, ok bool) {
	if len(a.http) == 0 || r.Method != http.MethodGet {
		return "", false
	}
	token, ok := strings.CutPrefix(r.URL.Path, path)
	if !ok {
		return "", false
	}
	answer, ok = a.http[question{host, token}]
	return answer, ok
}

// TLS returns the configuration with the answer to a handshake, and nil for every handshake that is no question of the
// table. A CA offers no other protocol (RFC 8737 §3).
func (a Challenges) TLS(hello *tls.ClientHelloInfo, host string) *tls.Config {
	if len(hello.SupportedProtos) != 1 || hello.SupportedProtos[0] != acmez.ACMETLS1Protocol {
		return nil
	}
	return a.tls[host]
}
