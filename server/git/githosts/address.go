package githosts

import (
	"cmp"
	"net"
	"net/url"
	"regexp"
	"strconv"
	"strings"

	"slipway/api"
)

// Address is the checked URL of a repository.
type Address struct {
	scheme, user string
	host         string // with its port, if the URL has one
	// path is relative to the user's home if it has no leading slash, as in git@host:shop.git.
	path string
}

var (
	scpRule  = regexp.MustCompile(`^(?:([^@/:]+)@)?(\[[^\]]+\]|[^@/:]+):(.*)$`)
	hostRule = regexp.MustCompile(`^(\w[\w.-]*|\[[0-9a-f:.]+\])(?::(\d{1,5}))?$`)
	userRule = regexp.MustCompile(`^\w[\w.+-]*$`)
	// schemeRule matches a URL that lacks a slash, and so looks like host:path.
	schemeRule = regexp.MustCompile(`(?i)^(file|https?|ssh):`)
	// pathRule allows nothing that an SSH server's shell could interpret within single quotes, and no option.
	pathRule = regexp.MustCompile(`^/?[\w.~%][\w.~+@%=,/-]*$`)
)

// urlMax limits the length of a URL, in bytes.
const urlMax = 1000

var errLongURL = api.Errorf(api.CodeInvalid,
	"the repository's URL is longer than %d bytes, the limit; use a shorter URL", urlMax)

// IsURL reports whether a text is meant as a URL, and not as OWNER/NAME.
func IsURL(text string) bool { return strings.Contains(text, ":") }

// ParseAddress reads an HTTP, HTTPS or SSH URL. Its errors do not repeat the text, which may contain a password.
func ParseAddress(text string) (Address, error) {
	invalid := api.Errorf(api.CodeInvalid, "the repository's URL is not valid; write it like "+
		"https://git.example.com/acme/shop.git or git@git.example.com:acme/shop.git")
	if len(text) > urlMax {
		return Address{}, errLongURL
	}
	var a Address
	if strings.Contains(text, "://") {
		u, err := url.Parse(text)
		if err != nil || strings.ContainsAny(text, "?#") {
			return Address{}, invalid
		}
		if u.Scheme != "https" && u.Scheme != "http" && u.Scheme != "ssh" {
			return Address{}, api.Errorf(api.CodeInvalid,
				"the rack does not read repositories over %.20q; use an https://, http:// or SSH URL", u.Scheme)
		}
		if _, password := u.User.Password(); password || u.User != nil && u.Scheme != "ssh" {
			return Address{}, api.Errorf(api.CodeInvalid, "the repository's URL must not contain a login; remove it; "+
				"for a private repository, pass a token with --token-stdin, or use the SSH URL")
		}
		a = Address{u.Scheme, u.User.Username(), u.Host, u.EscapedPath()}
	} else if parts := scpRule.FindStringSubmatch(text); parts != nil && !schemeRule.MatchString(text) {
		a = Address{"ssh", parts[1], parts[2], parts[3]}
	}
	a.host, a.path = strings.ToLower(a.host), strings.TrimRight(a.path, "/")
	if a.SSH() {
		a.user = cmp.Or(a.user, "git")
	}
	if len(a.String()) > urlMax { // escapes and the default user make it longer
		return Address{}, errLongURL
	}
	if !a.valid() {
		return Address{}, invalid
	}
	return a, nil
}

func (a Address) valid() bool {
	host := hostRule.FindStringSubmatch(a.host)
	if host == nil {
		return false
	}
	_, err := strconv.ParseUint(cmp.Or(host[2], "0"), 10, 16)
	return err == nil && pathRule.MatchString(a.path) && (!a.SSH() || userRule.MatchString(a.user))
}

// SSH reports whether the repository is read over SSH.
func (a Address) SSH() bool { return a.scheme == "ssh" }

// String returns the URL in the form that the rack stores.
func (a Address) String() string {
	switch {
	case !a.SSH():
		return a.scheme + "://" + a.host + a.path
	case (&url.URL{Host: a.host}).Port() != "":
		return "ssh://" + a.user + "@" + a.host + a.path
	}
	return a.user + "@" + a.host + ":" + a.path
}

func (a Address) hostname() string { return (&url.URL{Host: a.host}).Hostname() }

// Server returns the host and port to connect to.
func (a Address) Server() string {
	usual := map[string]string{"http": "80", "https": "443", "ssh": "22"}[a.scheme]
	return net.JoinHostPort(a.hostname(), cmp.Or((&url.URL{Host: a.host}).Port(), usual))
}
