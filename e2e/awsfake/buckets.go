package awsfake

import (
	"cmp"
	"encoding/xml"
	"io"
	"net/http"
	"regexp"
	"strings"

	"slipway/e2e/s3"
)

// bucket is one of S3.
type bucket struct {
	tags        map[string]string
	versioning  string
	objects     int
	files       *s3.Server // nil until somebody uses Objects
	closed      bool       // to the public
	uploadDays  int
	versionDays int
	user        *user     // whom its policy lets in
	lifecycle   string    // its rules as they were sent; "" for none
	history     []version // of the objects that were deleted while it had versioning
}

var validBucket = regexp.MustCompile(`^[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]$`)

// PutObjects puts objects into all buckets, as their apps do.
func (c *Cloud) PutObjects() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, b := range c.buckets {
		b.objects++
	}
}

// Empty removes the objects of all buckets.
func (c *Cloud) Empty() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, b := range c.buckets {
		b.keepVersions()
		b.objects, b.files = 0, nil
	}
}

// rest answers a call in the protocol of S3.
func (c *Cloud) rest(w http.ResponseWriter, r *http.Request, signed []string, id string, body []byte) {
	name, _, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
	if host, _, own := strings.Cut(cmp.Or(r.Host, r.URL.Host), ".s3."); own {
		name = host
	}
	if b := c.buckets[name]; b != nil && b.user != nil && b.user.keys[signed[1]] != "" {
		answer, no := b.versions(r, body)
		reply(w, id, answer, no)
		return
	}
	_, versioning := r.URL.Query()["versioning"]
	_, tagging := r.URL.Query()["tagging"]
	action := map[string]string{"GET": "ListAllMyBuckets", "PUT": "CreateBucket", "DELETE": "DeleteBucket"}[r.Method]
	switch q := r.URL.Query(); {
	case r.Method == "PUT" && q.Has("publicAccessBlock"):
		action = "PutBucketPublicAccessBlock"
	case r.Method == "PUT" && q.Has("lifecycle"):
		action = "PutLifecycleConfiguration"
	case r.Method == "PUT" && q.Has("policy"):
		action = "PutBucketPolicy"
	case r.Method == "PUT" && q.Has("cors"):
		action = "PutBucketCORS"
	case q.Has("lifecycle"):
		action = "GetLifecycleConfiguration"
	case versioning && r.Method == "GET":
		action = "GetBucketVersioning"
	case versioning:
		action = "PutBucketVersioning"
	case tagging:
		action = "GetBucketTagging"
	}
	no, fault := c.gate(signed, "s3:"+action)
	var answer node
	if owner := r.Header.Get("X-Amz-Expected-Bucket-Owner"); no == nil && owner != "" && owner != Number {
		no = &refusal{http.StatusForbidden, "AccessDenied", "Access Denied"}
	}
	if no == nil {
		answer, no = c.bucket(action, name, r, body)
	}
	if fault == Lost {
		w.WriteHeader(lostStatus)
		return
	}
	if no == nil && action == "GetLifecycleConfiguration" {
		_, _ = io.WriteString(w, c.buckets[name].lifecycle) // the caller has left
		return
	}
	reply(w, id, answer, no)
}

func reply(w http.ResponseWriter, id string, answer node, no *refusal) {
	w.Header().Set("X-Amz-Request-Id", id)
	if no != nil {
		w.WriteHeader(no.status)
		answer = tag("Error", node{tag("Code", no.code), tag("Message", no.message), tag("RequestId", id)})
	}
	_, _ = io.WriteString(w, answer.String()) // the caller has left
}

func (c *Cloud) bucket(action, name string, r *http.Request, body []byte) (node, *refusal) {
	b := c.buckets[name]
	switch {
	case action == "ListAllMyBuckets":
		return c.listBuckets(r), nil
	case action == "CreateBucket":
		return nil, c.createBucket(name, body)
	case b == nil:
		return nil, &refusal{http.StatusNotFound, "NoSuchBucket", "The specified bucket does not exist"}
	case action == "PutBucketPublicAccessBlock" || action == "PutLifecycleConfiguration":
		return nil, b.protect(r, body)
	case action == "PutBucketPolicy":
		return nil, c.admit(b, body)
	case action == "GetLifecycleConfiguration" && b.lifecycle == "":
		return nil, &refusal{http.StatusNotFound, "NoSuchLifecycleConfiguration", "The configuration does not exist"}
	case action == "PutBucketCORS", action == "GetLifecycleConfiguration":
	case action == "GetBucketVersioning" && b.versioning == "":
		return tag("VersioningConfiguration", node{}), nil
	case action == "GetBucketVersioning":
		return tag("VersioningConfiguration", tag("Status", b.versioning)), nil
	case action == "PutBucketVersioning":
		var in struct{ Status string }
		if err := xml.Unmarshal(body, &in); err != nil || in.Status != "Enabled" && in.Status != "Suspended" {
			return nil, refuse("MalformedXML", "The XML you provided was not well-formed")
		}
		b.versioning = in.Status
	case action == "GetBucketTagging":
		return tag("Tagging", tag("TagSet", tagList(b.tags))), nil
	case !b.empty() || len(b.history) > 0:
		return nil, &refusal{http.StatusConflict, "BucketNotEmpty", "The bucket you tried to delete is not empty"}
	default:
		delete(c.buckets, name)
	}
	return nil, nil
}

// protect sets who may reach a bucket, or its rules. Both calls need a checksum.
func (b *bucket) protect(r *http.Request, body []byte) *refusal {
	var in struct {
		BlockPublicAcls, IgnorePublicAcls, BlockPublicPolicy, RestrictPublicBuckets bool
		Rule                                                                        []struct {
			Status                         string
			AbortIncompleteMultipartUpload struct{ DaysAfterInitiation int }
			NoncurrentVersionExpiration    struct{ NoncurrentDays int }
		}
	}
	if err := xml.Unmarshal(body, &in); err != nil {
		return refuse("MalformedXML", "The XML you provided was not well-formed")
	}
	if r.Header.Get("Content-Md5") == "" && r.Header.Get("X-Amz-Checksum-Crc32") == "" {
		return refuse("InvalidRequest", "Missing required header for this request: Content-MD5 OR x-amz-checksum-*")
	}
	if r.URL.Query().Has("publicAccessBlock") {
		b.closed = in.BlockPublicAcls && in.IgnorePublicAcls && in.BlockPublicPolicy && in.RestrictPublicBuckets
		return nil
	}
	b.lifecycle, b.uploadDays, b.versionDays = string(body), 0, 0
	for _, rule := range in.Rule {
		if rule.Status == "Enabled" {
			b.uploadDays = cmp.Or(b.uploadDays, rule.AbortIncompleteMultipartUpload.DaysAfterInitiation)
			b.versionDays = cmp.Or(b.versionDays, rule.NoncurrentVersionExpiration.NoncurrentDays)
		}
	}
	return nil
}

// Protected reports whether a bucket is closed to the public, and after how many days it ends incomplete uploads.
func (c *Cloud) Protected(id string) (closed bool, days int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	b := c.buckets[id]
	return b.closed, b.uploadDays
}

func (c *Cloud) createBucket(name string, body []byte) *refusal {
	var in struct {
		LocationConstraint string
		Tags               struct {
			Tag []struct{ Key, Value string }
		}
	}
	switch err := xml.Unmarshal(body, &in); {
	case err != nil || in.LocationConstraint != Region:
		return refuse("IllegalLocationConstraintException", "The location constraint is incompatible for the region")
	case !validBucket.MatchString(name):
		return refuse("InvalidBucketName", "The specified bucket is not valid.")
	case c.buckets[name] != nil:
		return &refusal{http.StatusConflict, "BucketAlreadyOwnedByYou", "Your previous request to create the named bucket succeeded and you already own it."}
	}
	b := &bucket{tags: map[string]string{}}
	if len(in.Tags.Tag) > 0 {
		c.calls["s3:TagResource"]++
	}
	for _, t := range in.Tags.Tag {
		b.tags[t.Key] = t.Value
	}
	c.buckets[name] = b
	c.created++
	return nil
}

func (c *Cloud) listBuckets(r *http.Request) node {
	q := r.URL.Query()
	var names []string
	for name := range c.buckets {
		if strings.HasPrefix(name, q.Get("prefix")) {
			names = append(names, name)
		}
	}
	some, next := pageOf(names, q.Get("continuation-token"))
	var all node
	for _, name := range some {
		all = append(all, tag("Bucket", node{tag("Name", name), tag("BucketRegion", Region)}))
	}
	out := node{tag("Buckets", all)}
	if next != "" {
		out = append(out, tag("ContinuationToken", next))
	}
	return tag("ListAllMyBucketsResult", out)
}
