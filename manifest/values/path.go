package values

import (
	"strings"

	"slipway/api/pattern"
)

// prefixMax is the longest path that routers compare requests with.
const prefixMax = 200

var segmentRule = pattern.New(`^[A-Za-z0-9._~@:+=-]+$`)

// Prefix returns a path that routers compare requests with, without its last slash, or why it is none. It has only
// characters that clients do not encode.
func Prefix(text string) (prefix, why string) {
	switch {
	case !strings.HasPrefix(text, "/"):
		return "", "a path begins with /"
	case len(text) > prefixMax:
		return "", "a path has at most 200 characters"
	case strings.Contains(text, "*"):
		return "", "a path includes everything below it; write it without *"
	case text == "/":
		return text, ""
	}
	prefix = strings.TrimSuffix(text, "/")
	for segment := range strings.SplitSeq(prefix[1:], "/") {
		switch {
		case strings.Trim(segment, ".") == "":
			return "", "write the path without ., .. and doubled slashes"
		case !segmentRule.MatchString(segment):
			return "", "a path can have letters, digits and -._~@:+=, and no query"
		}
	}
	return prefix, ""
}
