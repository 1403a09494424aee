// Package machine manages the identity of a machine in a rack, and which CAs it trusts.
//
// A machine proves its identity with a certificate of the rack CA. The certificate names the machine by a
// URI, slipway://<cluster>/<role>/<id>. Both ends of a connection check only this URI. Addresses and host names can
// therefore change, and connections can use tunnels and port forwards, without a new certificate. An agent's
// certificate is never accepted as a server's, nor a certificate of another rack as one of this rack.
//
// A machine without a certificate joins with a token, which has the machine's role and pins the CA that the
// server must show (Join). After that, the machine renews its certificate before it expires (Renew), each time with a
// new key and without a restart: the TLS configurations of an Identity always use the newest certificate. When the
// rack replaces its CA, the machine follows (Follow): it reports which certificates it has, and renews as soon
// as the servers want others. Clients without a certificate follow, too (Trust).
package machine
