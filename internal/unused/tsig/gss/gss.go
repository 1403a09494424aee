// Package gss stands in for the client of GSS-TSIG; see package tsig.
package gss

import (
	"errors"
	"time"

	"github.com/miekg/dns"
)

// NewClient always fails.
func NewClient(*dns.Client) (*Client, error) {
	return nil, errors.New("this program has no Kerberos; use a TSIG key")
}

// Client has the methods that lego mentions.
type Client struct{ methods }

type methods interface {
	dns.TsigProvider
	NegotiateContextWithCredentials(host, realm, user, password string) (key string, ends time.Time, err error)
	NegotiateContextWithKeytab(host, realm, user, file string) (key string, ends time.Time, err error)
	DeleteContext(key string) error
	Close() error
}
