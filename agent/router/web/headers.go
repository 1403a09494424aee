package web

import (
	"cmp"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"slipway/api"
	"slipway/api/hostname"
)

// setHeaders sets what the service wants in the head of every response, also of those that the router makes.
func (e *Exchange) setHeaders(h http.Header) {
	spec := &e.options.spec
	if spec.HSTS != "" && e.client.Proto == "https" { // RFC 6797 §7.2 forbids it over HTTP
		h["Strict-Transport-Security"] = []string{spec.HSTS}
	}
	for _, header := range spec.Headers {
		delete(h, header.Name)
		if header.Value != "" {
			h[header.Name] = []string{header.Value}
		}
	}
	if spec.CORS != nil {
		e.setCORS(spec.CORS, h)
	}
	if e.cookies != nil {
		h["Set-Cookie"] = append(h["Set-Cookie"], e.cookies...)
		if !has(h["Cache-Control"], "no-store") { // or a shared cache could give the session to others
			h["Cache-Control"] = []string{"private, no-cache"}
		}
	}
}

// setCORS replaces what the app says about other origins.
func (e *Exchange) setCORS(c *api.CORS, h http.Header) {
	for name := range h {
		if strings.HasPrefix(name, "Access-Control-") {
			delete(h, name)
		}
	}
	if !has(h["Vary"], "Origin") {
		h["Vary"] = append(h["Vary"], "Origin")
	}
	asked := e.request.Header
	origin := allowedOrigin(c, asked.Get("Origin"))
	if origin == "" {
		return
	}
	set := func(name, value string) {
		if value != "" {
			h["Access-Control-"+name] = []string{value}
		}
	}
	set("Allow-Origin", origin)
	if c.Credentials {
		set("Allow-Credentials", "true")
	}
	if !e.preflight() {
		set("Expose-Headers", strings.Join(c.Expose, ", "))
		return
	}
	h["Vary"] = append(h["Vary"], "Access-Control-Request-Method", "Access-Control-Request-Headers")
	set("Allow-Methods", cmp.Or(strings.Join(c.Methods, ", "), asked.Get("Access-Control-Request-Method")))
	headers := strings.Join(asked["Access-Control-Request-Headers"], ", ")
	set("Allow-Headers", cmp.Or(strings.Join(c.Headers, ", "), headers))
	set("Max-Age", strconv.Itoa(int(c.MaxAge.Seconds())))
}

// preflight reports whether a browser asks the router what it may send. It does so without cookies and passwords.
func (e *Exchange) preflight() bool {
	h := e.request.Header
	return e.options.spec.CORS != nil && e.request.Method == http.MethodOptions && h["Origin"] != nil &&
		h["Access-Control-Request-Method"] != nil
}

// allowedOrigin returns the value of Access-Control-Allow-Origin for the origin of a request; "" if it is not allowed.
func allowedOrigin(c *api.CORS, origin string) string {
	if slices.Contains(c.Origins, "*") {
		return "*"
	}
	scheme, host, _ := strings.Cut(origin, "://")
	for _, allowed := range c.Origins {
		if name, ok := strings.CutPrefix(allowed, scheme+"://"); ok && hostname.Covers(name, host) {
			return origin
		}
	}
	return ""
}
