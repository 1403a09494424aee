// Package links says which variables a service gets for a resource that it uses.
package links

import (
	"maps"
	"net/url"
	"slices"
	"strings"
)

// Parts are the parts of a resource's URL that services get as variables.
func Parts() []string { return []string{"URL", "USER", "PASS", "HOST", "PORT", "NAME"} }

// Prefix returns the prefix of a resource's variables: "my-db" becomes "MY_DB".
func Prefix(resource string) string { return strings.ToUpper(strings.ReplaceAll(resource, "-", "_")) }

// Read returns the resource that a link names, and the variables that it fills: `db` all of them, and `db:CUSTOM` one.
func Read(link string) (resource string, names []string) {
	resource, custom, _ := strings.Cut(link, ":")
	if custom != "" {
		return resource, []string{custom}
	}
	for _, part := range Parts() {
		names = append(names, Prefix(resource)+"_"+part)
	}
	return resource, names
}

// Split returns the parts of the URL of a resource.
func Split(given string) map[string]string {
	parts := map[string]string{"URL": given}
	if u, err := url.Parse(given); err == nil {
		pass, _ := u.User.Password()
		parts["USER"], parts["PASS"] = u.User.Username(), pass
		parts["HOST"], parts["PORT"] = u.Hostname(), u.Port()
		parts["NAME"] = strings.TrimPrefix(u.Path, "/")
		if u.Scheme == "s3" && parts["NAME"] == "" {
			parts["NAME"] = u.Host
		}
	}
	return parts
}

// nearMisses are the ends of names that ask for a part, in upper case. The first that fits counts.
var nearMisses = [][2]string{
	{"PASSWORD", "PASS"}, {"PASSWD", "PASS"}, {"PASS", "PASS"}, {"PWD", "PASS"}, {"USERNAME", "USER"}, {"USER", "USER"},
	{"HOSTNAME", "HOST"}, {"HOST", "HOST"}, {"SERVER", "HOST"}, {"PORT", "PORT"},
	{"NAME", "NAME"}, {"_DATABASE", "NAME"}, {"_DB", "NAME"},
}

// Meant returns the part that a variable probably asks for, although Fill gives it the whole URL; "" for none.
func Meant(name string) string {
	if slices.Contains(Parts(), name[strings.LastIndex(name, "_")+1:]) {
		return ""
	}
	for _, miss := range nearMisses {
		if strings.HasSuffix(strings.ToUpper(name), miss[0]) {
			return miss[1]
		}
	}
	return ""
}

// Fill sets variables from the URL of a resource. Those that the service declares itself stay.
func Fill(env map[string]string, names []string, given string) {
	parts := Split(given)
	for _, name := range names {
		if _, declared := env[name]; declared {
			continue
		}
		part := name[strings.LastIndex(name, "_")+1:]
		if !slices.Contains(Parts(), part) {
			part = "URL"
		}
		env[name] = parts[part]
	}
	fillBucket(env, names, given)
}

// Resolve returns the environment of a service in which values stand in the place of references to them. resources are
// its links, and app is the environment of the whole app, which may have a reference to the URL of a resource.
func Resolve(env map[string]string, resources []string, app, values map[string]string) map[string]string {
	out := map[string]string{}
	maps.Copy(out, env)
	for _, link := range resources {
		resource, names := Read(link)
		given := app[Prefix(resource)+"_URL"]
		value, refers := values[given]
		if !refers {
			continue
		}
		empty := map[string]string{}
		Fill(empty, names, given)
		for name, text := range empty { // which the manifest has read from the reference
			if out[name] == text {
				delete(out, name)
			}
		}
		Fill(out, names, value)
	}
	for name, text := range out {
		if value, refers := values[text]; refers {
			out[name] = value
		}
	}
	return out
}
