package client

import (
	"context"

	"slipway/api"
	"slipway/api/pb"
)

// Certificates lists the certificates for the domains of apps, and the domains that have none yet.
func (c *Client) Certificates(ctx context.Context) ([]api.Certificate, error) {
	return many[api.Certificate](c.rpc.ListCertificates(ctx, &pb.ListCertificatesRequest{}))
}

// ImportCertificate stores a certificate that somebody else has issued, and replaces the imported one with the same
// host names. The file is PEM, with the key and the certificates in any order, or PKCS#12. The password may be empty.
func (c *Client) ImportCertificate(ctx context.Context, file []byte, password string) (api.Certificate, error) {
	return one[api.Certificate](c.rpc.PutCertificate(ctx, &pb.PutCertificateRequest{
		Pem: file, Password: password, RequestId: requestID(),
	}))
}

// RemoveCertificate removes a certificate.
func (c *Client) RemoveCertificate(ctx context.Context, id string) error {
	return done(c.rpc.RemoveCertificate(ctx, &pb.CertificateRequest{Id: id, RequestId: requestID()}))
}

// RenewCertificate makes the rack request a certificate at once.
func (c *Client) RenewCertificate(ctx context.Context, id string) error {
	return done(c.rpc.RenewCertificate(ctx, &pb.CertificateRequest{Id: id, RequestId: requestID()}))
}

// UseCertificate makes the routers prefer a certificate for the domains of a service, whatever its manifest says. ""
// leaves it to the manifest again.
func (c *Client) UseCertificate(ctx context.Context, app api.AppName, service api.ServiceName, id string) error {
	return done(c.rpc.UseCertificate(ctx, &pb.UseCertificateRequest{
		App: string(app), Service: string(service), Id: id, RequestId: requestID(),
	}))
}

// CertificateAuthority describes the CA that the rack requests certificates from.
func (c *Client) CertificateAuthority(ctx context.Context) (api.CertificateAuthority, error) {
	return one[api.CertificateAuthority](c.rpc.GetCertificateAuthority(ctx, &pb.GetCertificateAuthorityRequest{}))
}

// SetCertificateAuthority sets the CA that the rack requests certificates from. The directory may also be
// "production" or "staging", for those of Let's Encrypt; "" is the first. The key belongs to the key ID of a. It may be
// empty if the rack has it already.
func (c *Client) SetCertificateAuthority(
	ctx context.Context, a api.CertificateAuthority, key string,
) (api.CertificateAuthority, error) {
	return one[api.CertificateAuthority](c.rpc.PutCertificateAuthority(ctx, &pb.PutCertificateAuthorityRequest{
		Authority: pb.Marshal(a), Key: key, RequestId: requestID(),
	}))
}

// RemoveCertificateAuthority ends the requests. Certificates stay until they expire.
func (c *Client) RemoveCertificateAuthority(ctx context.Context) error {
	return done(c.rpc.RemoveCertificateAuthority(ctx, &pb.RemoveCertificateAuthorityRequest{RequestId: requestID()}))
}

// DNSProviders lists the DNS providers with which the rack proves wildcards.
func (c *Client) DNSProviders(ctx context.Context) ([]api.DNSProvider, error) {
	return many[api.DNSProvider](c.rpc.ListDNSProviders(ctx, &pb.ListDNSProvidersRequest{}))
}

// SetDNSProvider lets the rack change records at a DNS provider, and replaces the one with the same name. The variables
// have the login. Without domains, the rack uses the provider for all that no other one has.
func (c *Client) SetDNSProvider(
	ctx context.Context, name string, domains []string, variables map[string]string,
) (api.DNSProvider, error) {
	return one[api.DNSProvider](c.rpc.PutDNSProvider(ctx, &pb.PutDNSProviderRequest{
		Name: name, Domain: domains, Variables: variables, RequestId: requestID(),
	}))
}

// ChangeDNSProvider is like SetDNSProvider, but variables that are not given keep their values. An empty value removes
// one. A new provider starts with the variables of an earlier one of the same kind.
func (c *Client) ChangeDNSProvider(
	ctx context.Context, name string, domains []string, variables map[string]string,
) (api.DNSProvider, error) {
	return one[api.DNSProvider](c.rpc.PutDNSProvider(ctx, &pb.PutDNSProviderRequest{
		Name: name, Domain: domains, Variables: variables, Keep: true, RequestId: requestID(),
	}))
}

// RemoveDNSProvider makes the rack forget a DNS provider.
func (c *Client) RemoveDNSProvider(ctx context.Context, name string) error {
	return done(c.rpc.RemoveDNSProvider(ctx, &pb.RemoveDNSProviderRequest{Name: name, RequestId: requestID()}))
}
