package manifest

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"slipway/api"
	"slipway/internal/engines"
	"slipway/internal/engines/bucket"
	"slipway/manifest/internal/tree"
	"slipway/manifest/links"
	"slipway/manifest/values"
)

// The bucket and the mailbox run in api.BoxImage, which has no shell.

// BucketPort is the port of the server of a bucket.
const BucketPort = bucket.Port

// BucketNameVariable tells the server of a bucket its name.
const BucketNameVariable = bucket.NameVariable

// bucketURL returns the URL of a bucket in the rack. Its host is the name of the bucket, as at AWS.
func bucketURL(name, password, endpoint string) string {
	user := url.User("app")
	if password != "" {
		user = url.UserPassword("app", password)
	}
	return (&url.URL{Scheme: "s3", User: user, Host: name, RawQuery: "endpoint=" + endpoint}).String()
}

// publish gives a bucket a public address, which services use too: a presigned URL signs its host.
func (l *loader) publish(r *Resource, password string) {
	spec := &r.Service.Spec
	spec.Internal, spec.Port.Scheme, spec.Health.TCP, spec.Health.Path = false, api.SchemeHTTP, false, "/health"
	spec.Timeout, spec.Drain, spec.Grace = 10*time.Minute, 30*time.Second, 15*time.Second // parts take long to join
	r.URL = bucketURL(api.BucketName, password, l.publicURL(spec))
	l.publicObjects(r)
}

// publicObjects reads a bucket's option public.
func (l *loader) publicObjects(r *Resource) {
	text := r.Options["public"]
	switch flag, isFlag := values.ParseFlag(text); {
	case text == "":
		return
	case isFlag:
		text = strconv.FormatBool(flag)
	case text != "all":
		l.Problem(r.node.Get("options", "public"), "resource %s: public must be false, true or all",
			tree.Short(string(r.Name))).Hint("with true, only objects that have the ACL public-read are public")
		return
	}
	r.Service.Env[bucket.PublicVariable] = text
	r.Service.Spec.Environment = sortedKeys(r.Service.Env)
}

// mailboxURL returns the URL of the mailbox of a resource.
func mailboxURL(name api.ResourceName) string {
	return engines.Of(api.TypeMailbox).URL(string(name.Service()), "")
}

// keepMailbox gives a resource the URL of its provider. The mailbox stays in the release without a copy, so that its
// image is there for clones, tests and rehearsals.
func (l *loader) keepMailbox(r *Resource) {
	given := l.env[r.Variable()]
	if r.Given = r.Given && given != r.URL; r.Given {
		scale := &r.Service.Spec.Scale
		r.URL, scale.Count, scale.Min, scale.Max = given, 0, 0, 0
	}
}

// Mailboxes returns the variables with which all mail of an app goes to its mailboxes, in the place of those that env
// has; nil if it does already.
func Mailboxes(text string, env map[string]string) (instead map[string]string) {
	if !strings.Contains(text, "resources") || !slices.ContainsFunc(slices.Collect(maps.Keys(env)),
		func(name string) bool { return strings.HasSuffix(name, "_URL") }) {
		return nil
	}
	root, _ := (&loader{Report: &tree.Report{}, env: env}).parse(text)
	for _, f := range root.Get("resources").Entries() {
		r := Resource{Name: api.ResourceName(f.Name)}
		given, own := env[r.Variable()], mailboxURL(r.Name)
		if f.Value.Get("type").String("") == api.TypeMailbox && given != "" && given != own {
			instead = values.With(instead, r.Variable(), own)
		}
	}
	return instead
}

// URLAt returns the URL of a separate process of a resource in the rack, such as that of a test, by its address.
func (r *Resource) URLAt(addr string) (string, error) {
	host := net.JoinHostPort(addr, strconv.Itoa(r.Service.Spec.Port.Number))
	switch r.Type {
	case api.TypeBucket:
		return bucketURL(api.PlainBucketName, r.Service.Env["BUCKET_PASSWORD"], "http://"+host), nil
	case api.TypeMailbox:
		return engines.Of(api.TypeMailbox).URL(addr, ""), nil
	}
	at, err := url.Parse(r.URL)
	if err != nil {
		return "", err
	}
	at.Host = host
	return at.String(), nil
}

// checkBuckets warns of the buckets for which a service does not get the variables of the SDKs. These can have only one
// set of keys. own means that the service declares its keys itself.
func (l *loader) checkBuckets(s *Service, m *Manifest, own bool) {
	why := ""
	if own {
		why = "it has its own " + links.AccessKey
	}
	for _, link := range s.Links {
		i := slices.IndexFunc(m.Resources, func(r Resource) bool { return r.Name == link.Resource })
		if i < 0 || m.Resources[i].Type != api.TypeBucket || len(link.Env) == 1 {
			continue
		}
		if prefix := envPrefix(string(link.Resource)); why != "" && m.Resources[i].Service != nil {
			w := l.Warn(s.node.Get("resources"), "service %s: the SDKs of AWS do not find the bucket %s by themselves, "+
				"because %s", s.Spec.Name, link.Resource, why)
			w.Hint(fmt.Sprintf("give its client %s_ENDPOINT, %[1]s_USER and %[1]s_PASS, and the region %s", prefix,
				api.BucketRegion))
			w.Lost = true
		}
		why = cmp.Or(why, "they have the keys of "+string(link.Resource))
	}
}
