// Package topdomain tells which app names are also top-level domains, so that SERVICE.APP may be a public name.
package topdomain

import (
	"slices"
	"strings"

	"golang.org/x/net/publicsuffix"
)

// Public reports whether a name ends in a public top-level domain.
func Public(name string) bool {
	// A whole name may be below a private suffix, such as github.io or web.app, which says nothing about its last label.
	name = strings.TrimSuffix(name, ".")
	_, icann := publicsuffix.PublicSuffix("-." + name[strings.LastIndexByte(name, '.')+1:])
	return icann
}

var generic = []string{"arpa", "biz", "com", "edu", "gov", "info", "int", "mil", "net", "org"}

// Busy reports whether nearly every word is taken in a public top-level domain: com, its peers, and those of countries.
func Busy(domain string) bool { return len(domain) == 2 || slices.Contains(generic, domain) }
