package edit

import "go.yaml.in/yaml/v3"

// Values are the values of a manifest as they are written: variables are not filled in.
type Values struct{ root *yaml.Node }

// ValuesOf reads a manifest. One that can only be parsed with its variables has no values.
func ValuesOf(manifest string) Values {
	d, err := parseExpanded(manifest)
	if err != nil {
		return Values{}
	}
	return Values{d.root}
}

func (v Values) at(keys []string) *yaml.Node { return (&document{root: v.root}).at(keys...) }

// Has reports whether there is a value under some keys.
func (v Values) Has(keys ...string) bool { return v.at(keys) != nil }

// Text returns the value under some keys as a user would type it; "" if there is none.
func (v Values) Text(keys ...string) string { return written(v.at(keys)) }

// Same reports whether another manifest has the same value under some keys, or also has none.
func (v Values) Same(other Values, keys ...string) bool { return equal(v.at(keys), other.at(keys)) }
