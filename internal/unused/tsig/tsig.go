// Package tsig stands in for GSS-TSIG, which needs Kerberos. lego uses it only with a user name, and the provider
// rfc2136 of server/edge/certificates has no variable for one.
package tsig

// GSS is the name of the algorithm (RFC 3645).
const GSS = "gss-tsig."
