package router

import (
	"crypto/tls"

	"slipway/agent/router/routes"
	"slipway/api"
)

// tlsConfig returns the TLS configuration of the router. The server makes a copy of it, which gets no new keys for
// sessions. So it asks for another configuration in each handshake.
func (r *Router) tlsConfig() *tls.Config {
	all := &tls.Config{MinVersion: tls.VersionTLS12, NextProtos: []string{"h2", "http/1.1"}, GetCertificate: r.certificate}
	r.certs.ShareSessions(all)
	first := all.Clone()
	first.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		r.handshakes.Wait() // the key exchange and the signature come next
		host, _ := routes.NormalHost(hello.ServerName)
		if answer := r.table.Load().Challenges.TLS(hello, host); answer != nil {
			return answer, nil
		}
		return all, nil
	}
	return first
}

// certificate returns the certificate for a handshake.
func (r *Router) certificate(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	if host, ok := routes.NormalHost(hello.ServerName); ok {
		if cert := r.certs.Find(host); cert != nil {
			return cert, nil
		}
	}
	if r.cfg.GetCertificate != nil {
		if cert, err := r.cfg.GetCertificate(hello); err == nil && cert != nil {
			return cert, nil
		}
	}
	if cert := r.certs.Default(); cert != nil {
		return cert, nil
	}
	return nil, api.Errorf(api.CodeNotFound, "no certificate for %q", hello.ServerName)
}

// covers reports whether the certificate for a server name is also valid for a host. Browsers use one connection for
// all such hosts (RFC 9113 §9.1.1), and not all of them try again after a 421.
func (r *Router) covers(name, host string) bool {
	cert, err := r.certificate(&tls.ClientHelloInfo{ServerName: name})
	return err == nil && cert.Leaf != nil && cert.Leaf.VerifyHostname(host) == nil
}
