// Package endpoint parses the URLs of log drains.
package endpoint

import (
	"net"
	"net/url"
	"path"
	"strconv"
	"strings"

	"slipway/api"
	"slipway/api/pattern"
)

// Format is how a target expects lines.
type Format string

// The formats. All but the first and the last use HTTP.
const (
	Syslog        Format = "syslog"
	JSON          Format = "json"
	Loki          Format = "loki"
	Datadog       Format = "datadog"
	Elasticsearch Format = "elasticsearch"
	OTLP          Format = "otlp"
	File          Format = "file"
)

// FileDir is the directory for files with lines on nodes. Callers choose among the files there, and must not be able to
// write anywhere else.
const FileDir = "/var/log/slipway"

// paths are the paths at which services accept each format.
var paths = map[Format]string{
	Loki: "/loki/api/v1/push", Datadog: "/api/v2/logs", Elasticsearch: "/_bulk", OTLP: "/v1/logs",
}

// Endpoint is a parsed api.DrainTarget.
type Endpoint struct {
	Format Format
	// Network is "udp", "tcp" or "tls" for syslog. Address is its host and port.
	Network, Address string
	// URL is the URL for HTTP, without the options of the log drain.
	URL string
	// Newline means that a newline ends each message, instead of a length in front of it.
	Newline bool
	// Max is the size of the largest syslog message, or of a file, in bytes.
	Max int
	// Path is the file on each node, and Files how many older ones stay. JSON means that it has JSON instead of text.
	Path  string
	Files int
	JSON  bool
	// Logs is the group of CloudWatch. URL is then its endpoint, "" for that of AWS.
	Logs Logs
	// Template and Guarded are those of the target.
	Template string
	Guarded  bool
}

// syslogSchemes are the schemes of syslog, with the network and the default port. The short ones are those of Convox.
var syslogSchemes = map[string][2]string{
	"syslog+udp": {"udp", "514"}, "syslog+tcp": {"tcp", "514"}, "syslog+tls": {"tls", "6514"},
	"udp": {"udp", "514"}, "tcp": {"tcp", "514"}, "tls": {"tls", "6514"}, "tcp+tls": {"tls", "6514"},
}

// Limits of a syslog message, in bytes. Every receiver must accept the smallest (RFC 5424, 6.1). rsyslog accepts 8 KiB
// if it is not told otherwise. A datagram fits into one packet, because receivers lose those that do not.
const (
	syslogMaxLeast   = 480
	syslogMaxMost    = 1 << 20
	syslogMaxStream  = 8 << 10
	syslogMaxPackets = 1400
	// syslogMaxLine is for messages that end with a newline. rsyslog starts a new message after 8,096 bytes of those,
	// so the rest of a longer line could name another app.
	syslogMaxLine = 8000
)

// headersMax is the maximum number of additional headers.
const headersMax = 20

// Of parses a target. Its errors contain nothing secret.
func Of(t api.DrainTarget) (Endpoint, error) {
	u, err := url.Parse(t.URL)
	if err == nil && u.Scheme == "file" {
		return ofFile(t, u)
	}
	if err == nil && u.Scheme == "cloudwatch" {
		return ofCloudWatch(t, u)
	}
	if err != nil || u.Hostname() == "" {
		return Endpoint{}, api.Errorf(api.CodeInvalid,
			"the URL of the log drain is not valid; use one such as syslog+tls://logs.example.com:6514 or https://logs.example.com/path")
	}
	for name, value := range t.Headers {
		if !headerName(name) || strings.ContainsAny(value, "\r\n\x00") {
			return Endpoint{}, api.Errorf(api.CodeInvalid, "header %.100q is not valid; write it as Name: value", name)
		}
	}
	if len(t.Headers) > headersMax {
		return Endpoint{}, api.Errorf(api.CodeExhausted, "the log drain has %d headers, the limit is %d",
			len(t.Headers), headersMax)
	}
	if s, ok := syslogSchemes[u.Scheme]; ok {
		return ofSyslog(t, u, s[0], s[1])
	}
	if u.Scheme != "http" && u.Scheme != "https" {
		return Endpoint{}, api.Errorf(api.CodeInvalid,
			"log drains do not support the scheme %.50q; use syslog+tls, syslog+tcp, syslog+udp, https, http or file", u.Scheme)
	}
	return ofHTTP(u)
}

func ofSyslog(t api.DrainTarget, u *url.URL, network, port string) (Endpoint, error) {
	e := Endpoint{
		Format: Syslog, Network: network, Max: syslogMaxStream, Template: t.Template,
		Newline: t.Template != "", Guarded: t.Guarded,
	}
	if network == "udp" {
		e.Max = syslogMaxPackets
	}
	if u.Port() != "" {
		port = u.Port()
	}
	e.Address = net.JoinHostPort(u.Hostname(), port)
	if len(t.Headers) > 0 || u.User != nil || strings.Trim(u.Path, "/") != "" {
		return e, api.Errorf(api.CodeInvalid, "a syslog drain has a host and a port, and no user, path or headers")
	}
	for name, values := range u.Query() {
		value := values[0]
		switch name {
		case "framing":
			if e.Newline = value == "newline"; !e.Newline && value != "octets" || network == "udp" {
				return e, api.Errorf(api.CodeInvalid, "framing %.50q is not known; use newline or octets, with TCP or TLS", value)
			}
		case "max":
			var err error
			if e.Max, err = strconv.Atoi(value); err != nil || e.Max < syslogMaxLeast || e.Max > syslogMaxMost {
				return e, api.Errorf(api.CodeInvalid, "max %.50q is not a number of bytes from %d to %d", value,
					syslogMaxLeast, syslogMaxMost)
			}
		default:
			return e, api.Errorf(api.CodeInvalid, "a syslog drain has no option %.50q; it has framing and max", name)
		}
	}
	if e.Newline && !u.Query().Has("max") {
		e.Max = min(e.Max, syslogMaxLine)
	}
	return e, nil
}

// Limits of files: the size of one in MB, and how many older ones stay.
const (
	fileSizeDefault, fileSizeMost = 64, 4096
	filesDefault, filesMost       = 4, 100
)

var fileName = pattern.New(`^[A-Za-z0-9][A-Za-z0-9._-]*$`)

func ofFile(t api.DrainTarget, u *url.URL) (Endpoint, error) {
	dir, name := path.Split(u.Path)
	e := Endpoint{Format: File, Path: u.Path, Max: fileSizeDefault << 20, Files: filesDefault}
	if u.Host != "" || dir != FileDir+"/" || !fileName.MatchString(name) || len(name) > api.NameMax {
		return e, api.Errorf(api.CodeInvalid, "log files are in %s on the nodes; write file://%s/NAME", FileDir,
			FileDir)
	}
	if t.Guarded || t.Template != "" || t.Roots != "" || len(t.Headers) > 0 {
		return e, api.Errorf(api.CodeInvalid, "a file has no headers, certificates or template")
	}
	for option, values := range u.Query() {
		n, err := strconv.Atoi(values[0])
		switch {
		case option == "format" && (values[0] == "json" || values[0] == "text"):
			e.JSON = values[0] == "json"
		case option == "size" && err == nil && n >= 1 && n <= fileSizeMost:
			e.Max = n << 20
		case option == "files" && err == nil && n >= 1 && n <= filesMost:
			e.Files = n
		default:
			return e, api.Errorf(api.CodeInvalid,
				"option %.50q of the file is not valid; it has size (1 to %d MB), files (1 to %d) and format (text or json)",
				option, fileSizeMost, filesMost)
		}
	}
	return e, nil
}

func ofHTTP(u *url.URL) (Endpoint, error) {
	e := Endpoint{Format: JSON}
	for format, path := range paths {
		if strings.HasSuffix(strings.TrimRight(u.Path, "/"), path) {
			e.Format = format
		}
	}
	q := u.Query()
	if q.Has("format") {
		e.Format = Format(q.Get("format"))
		if _, ok := paths[e.Format]; !ok && e.Format != JSON {
			return e, api.Errorf(api.CodeInvalid, "format %.50q is not known; use json, loki, datadog, elasticsearch or otlp",
				e.Format)
		}
		q.Del("format")
		u.RawQuery = q.Encode()
	}
	if strings.Trim(u.Path, "/") == "" {
		u.Path = paths[e.Format]
	}
	u.Fragment = ""
	e.URL = u.String()
	return e, nil
}

// Public returns the URL of a target without what may be secret: for HTTP, that is all after the host, unless it is a
// path that everybody uses.
func Public(t api.DrainTarget) string {
	u, err := url.Parse(t.URL)
	e, bad := Of(t)
	switch {
	case err != nil || bad != nil:
		return ""
	case e.Format == File:
		return t.URL
	case e.Format == CloudWatch:
		return "cloudwatch://" + e.Logs.Group
	case e.Format == Syslog:
		u.Path = ""
		return u.String()
	case u.User == nil && u.RawQuery == "" && (u.Path == "" || u.Path == paths[e.Format]):
		return u.Scheme + "://" + u.Host + u.Path
	}
	return u.Scheme + "://" + u.Host + "/… (" + string(e.Format) + ")"
}

// headerName reports whether s is the name of an HTTP header.
func headerName(s string) bool {
	return s != "" && len(s) <= api.NameMax && strings.IndexFunc(s, func(r rune) bool {
		return !(r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || r == '-' || r == '_')
	}) < 0
}
