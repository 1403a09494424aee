// Package certificates decides which certificates the rack requests for the domains of apps, in which order, and when
// it looks again. Package slipway/server/edge/certificates requests them.
package certificates
