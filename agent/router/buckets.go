package router

import (
	"net/http"
	"net/url"
	"strings"

	"slipway/agent/router/http1"
)

// bucketChecks reports whether a bucket itself decides about a request, so that the login of its route does not apply.
// S3 clients sign their requests, and have neither a password nor a cookie. Only an unsigned read needs the login.
func bucketChecks(r *http.Request) bool {
	if r.Method != http.MethodGet && r.Method != http.MethodHead {
		return true
	}
	passed := r.Header.Clone()
	http1.DropListed(passed)
	if strings.HasPrefix(passed.Get("Authorization"), "AWS") {
		return true
	}
	_, query, _ := strings.Cut(http1.Target(r), "?")
	values, err := url.ParseQuery(query) // the bucket might read a malformed query in another way
	return err == nil && (values.Get("X-Amz-Signature") != "" ||
		values.Get("Signature") != "" && values.Get("AWSAccessKeyId") != "")
}

// dropBasicAuth removes a password that was meant for the router. A bucket would refuse it as a malformed signature.
func dropBasicAuth(h http.Header) {
	if scheme, _, _ := strings.Cut(h.Get("Authorization"), " "); strings.EqualFold(scheme, "Basic") {
		h.Del("Authorization")
	}
}
