// Package certificates gets certificates for the domains of apps from a CA outside the rack, over ACME. Package
// slipway/server/steps/certificates decides which ones. Routers answer the CA's challenges; for a wildcard, the rack
// changes a TXT record at a DNS provider, and asks the domain's name servers whether they have it.
//
// Two loops run on the leader. Run handles one name after another. A new leader continues from the state: the account,
// the certificates, and when to try again. RotateTickets makes the keys with which routers encrypt TLS session tickets.
// All routers get the same keys with the route table, so a client can continue its session at any node.
package certificates
