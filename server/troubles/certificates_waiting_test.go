package troubles_test

import (
	"fmt"
	"testing"

	"slipway/api"
	"slipway/raftstore/state"
)

func TestAnAddressWaitsForItsCertificate(t *testing.T) {
	const address = "shop.rack.test"
	r := running(t)
	r.apply(state.PutCertifier{Certifier: state.Certifier{
		CertificateAuthority: api.CertificateAuthority{Directory: "https://ca.example.com"}, Sealed: []byte("key")}})
	r.want() // it is on its way
	for i := range 40 {
		other := fmt.Sprintf("gone%d.rack.test", i)
		r.apply(state.PutOrder{Host: other}, certificate(r, other, other))
	}
	r.says(r.want("certificate/shop/" + address + " waiting")[0], "rate limits", "slipway rack certs renew "+address,
		"slipway rack certs dns set")
	r.skip(7 * day)
	r.want()
	r.apply(state.FailCertificate{Host: address, Problem: "it has no DNS record"})
	r.want() // nobody uses it
	r.apply(state.FailCertificate{Host: address, Problem: "the CA refuses", Asked: true})
	r.says(r.want("certificate/shop/" + address + " waiting")[0], "the CA refuses")
	r.apply(certificate(r, address, address))
	r.want()
}
