// Package bundle reads a certificate, its key and its chain from the files that people get from CAs.
package bundle
