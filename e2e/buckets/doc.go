// Package buckets tries the server of a bucket, without a rack: with bad input, a full disk and a loss of power. Its
// tests are not beside that server, so that make test need not compile it. The package contains only tests.
package buckets
