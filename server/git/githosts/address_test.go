package githosts

import (
	"strings"
	"testing"

	"slipway/api"
)

// addresses maps URLs to their stored form, or to "" if they are refused.
var addresses = map[string]string{
	"https://Git.Example.com/~ann/shop.git/": "https://git.example.com/~ann/shop.git",
	"https://example.com/My%20Shop/_git/a":   "https://example.com/My%20Shop/_git/a",
	"git@example.com:acme/shop.git":          "git@example.com:acme/shop.git",
	"example.com:shop":                       "git@example.com:shop",
	"ssh://ann@example.com/srv/shop":         "ann@example.com:/srv/shop",
	"ssh://[2001:db8::1]:2222/shop":          "ssh://git@[2001:db8::1]:2222/shop",

	"file:///srv/shop": "", "file:/srv/shop": "", "/srv/shop": "", "ext::true": "", "fd::3": "",
	"git://example.com/shop": "", "--upload-pack=true:x": "", "-oOption=x@example.com:shop": "",
	"ssh://-oOption/shop": "", "git@example.com:--help": "", "git@example.com:a'b": "", "git@example.com:a\nb": "",
	"https://ann:TOPSECRET@example.com/shop": "", "https://TOPSECRET@example.com/shop": "",
	"https://example.com/shop?token=TOPSECRET": "", "https://example.com": "", "https://example.com:99999/shop": "",
	"https:/example.com/shop": "",
}

func TestParseAddress(t *testing.T) {
	for text, stored := range addresses {
		a, err := ParseAddress(text)
		if stored != "" {
			want(t, stored)(a, err)
		} else if api.CodeOf(err) != api.CodeInvalid || strings.Contains(err.Error(), "TOPSECRET") {
			t.Errorf("%q is read as %s: %v", text, a, err)
		}
	}
}

func TestALongURLNamesTheLimit(t *testing.T) {
	longest := "https://example.com/" + strings.Repeat("a", 980)
	want(t, longest)(ParseAddress(longest))
	refusedWith(t, "1000 bytes, the limit")(ParseAddress(longest + "a"))
}

func FuzzParseAddress(f *testing.F) {
	for text := range addresses {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		a, err := ParseAddress(text)
		if err != nil {
			return
		}
		if again, err := ParseAddress(a.String()); err != nil || again != a || strings.ContainsAny(a.String(), "'\\ \n") {
			t.Errorf("%q is stored as %q, which is read as %q: %v", text, a, again, err)
		}
	})
}
