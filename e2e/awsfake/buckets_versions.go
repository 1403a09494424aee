package awsfake

import (
	"encoding/xml"
	"fmt"
	"net/http"
	"slices"
)

// version is an old version of an object, or the marker that hides it.
type version struct {
	key, id string
}

const markerID = "marker"

// keepVersions records the deletion of all objects, as a bucket with versioning does.
func (b *bucket) keepVersions() {
	for i := 0; i < b.objects && b.versioning == "Enabled"; i++ {
		key := fmt.Sprint("object-", len(b.history))
		b.history = append(b.history, version{key, markerID}, version{key, "old"})
	}
}

// Versioning returns the status of a bucket's versioning, and after how many days it deletes old versions; 0 for never.
func (c *Cloud) Versioning(id string) (status string, days int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	b := c.buckets[id]
	return b.versioning, b.versionDays
}

// SetBucket changes a bucket as an operator would. It gets a status of versioning, and one rule for incomplete uploads.
func (c *Cloud) SetBucket(id, versioning string, uploadDays int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	b := c.buckets[id]
	b.versioning, b.uploadDays, b.versionDays = versioning, uploadDays, 0
	b.lifecycle = tag("LifecycleConfiguration", tag("Rule", node{
		tag("ID", "own"), tag("Status", "Enabled"), tag("Filter", tag("Prefix", "")),
		tag("AbortIncompleteMultipartUpload", tag("DaysAfterInitiation", fmt.Sprint(uploadDays))),
	})).String()
}

// versions answers a call that is signed with the keys of the bucket's own user.
func (b *bucket) versions(r *http.Request, body []byte) (node, *refusal) {
	var all node
	switch q := r.URL.Query(); {
	case q.Has("list-type"):
		if !b.empty() {
			all = tag("Contents", tag("Key", "object"))
		}
		return tag("ListBucketResult", all), nil
	case q.Has("versions"):
		for _, v := range b.history {
			name, latest := "Version", !slices.Contains(b.history, version{v.key, markerID})
			if v.id == markerID {
				name, latest = "DeleteMarker", true
			}
			all = append(all,
				tag(name, node{tag("Key", v.key), tag("VersionId", v.id), tag("IsLatest", fmt.Sprint(latest))}))
		}
		return tag("ListVersionsResult", all), nil
	case q.Has("delete"):
		var in struct {
			Object []struct {
				Key string
				ID  string `xml:"VersionId"`
			}
		}
		if err := xml.Unmarshal(body, &in); err != nil {
			return nil, refuse("MalformedXML", "The XML you provided was not well-formed")
		}
		for _, o := range in.Object {
			b.history = slices.DeleteFunc(b.history, func(v version) bool { return v == version{o.Key, o.ID} })
		}
		return tag("DeleteResult", all), nil
	}
	return nil, &refusal{http.StatusForbidden, "AccessDenied", "Access Denied"}
}
