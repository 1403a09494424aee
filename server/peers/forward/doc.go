// Package forward forwards calls from the server that received them to the leader, and limits TLS handshakes.
package forward
