package stack

import (
	"context"
	"crypto/md5"
	"encoding/base64"
	"encoding/xml"
	"net/http"
	"net/url"

	"slipway/api"
	"slipway/internal/awsjson"
)

// The files in the bucket of the installation. boot.sh has these names too.
const (
	packageFile = "slipway.deb"
	adminFile   = "servers/admin.token"
	trustFile   = "servers/trust.pem"
	serverFile  = "servers/join-server.token"
	agentFile   = "join-agent.token"
	// failedFolder has the end of the log of each machine that has not come up.
	failedFolder = "failed/"
)

// bucket is a bucket of the account. The stack has none: the package must be there before it, and backups after it.
type bucket struct {
	*Stack
	name string
}

// files returns the bucket of the installation.
func (s *Stack) files() bucket { return bucket{s, s.id() + "-" + s.number + "-" + s.Region} }

// backups returns the bucket in which the rack can be kept.
func (s *Stack) backups() bucket { return bucket{s, s.files().name + "-backups"} }

// send makes a call. Anybody can take the name of a bucket, so AWS is told who must own it.
func (b bucket) send(ctx context.Context, action, method, path string, body []byte) ([]byte, error) {
	r := awsjson.Request{Service: "s3", Method: method, Path: b.name + path, Body: body, Header: map[string]string{}}
	if action != "CreateBucket" {
		r.Header["X-Amz-Expected-Bucket-Owner"] = b.number
	}
	if body != nil {
		sum := md5.Sum(body) // S3 asks for it
		r.Header["Content-MD5"] = base64.StdEncoding.EncodeToString(sum[:])
		r.Header["Content-Type"] = "application/octet-stream"
	}
	answer, _, err := b.aws.Send(ctx, r)
	return answer, b.explain("s3:"+action+" of "+b.name, err)
}

// create makes the bucket, unless the account has it. AWS encrypts new buckets, and closes them to the public.
func (b bucket) create(ctx context.Context) error {
	var body []byte
	if b.Region != "us-east-1" { // which has no name here
		body = []byte("<CreateBucketConfiguration><LocationConstraint>" + b.Region +
			"</LocationConstraint></CreateBucketConfiguration>")
	}
	_, err := b.send(ctx, "CreateBucket", http.MethodPut, "", body)
	if refusedAs(err, "BucketAlreadyOwnedByYou") {
		return nil
	}
	return err
}

func (b bucket) put(ctx context.Context, name string, content []byte) error {
	_, err := b.send(ctx, "PutObject", http.MethodPut, "/"+name, content)
	return err
}

// get returns a small file; "" if there is none.
func (b bucket) get(ctx context.Context, name string) (string, error) {
	text, err := b.send(ctx, "GetObject", http.MethodGet, "/"+(&url.URL{Path: name}).EscapedPath(), nil)
	if refusedAs(err, "NoSuchKey") {
		return "", nil
	}
	return string(text), err
}

// list returns the first thousand names that begin with a prefix. exists is false if there is no bucket.
func (b bucket) list(ctx context.Context, prefix string) (names []string, exists bool, err error) {
	answer, err := b.send(ctx, "ListBucket", http.MethodGet, "?list-type=2&prefix="+url.QueryEscape(prefix), nil)
	if refusedAs(err, "NoSuchBucket") {
		return nil, false, nil
	}
	if err != nil {
		return nil, false, err
	}
	var out struct {
		Names []string `xml:"Contents>Key"`
	}
	err = xml.Unmarshal(answer, &out)
	return out.Names, true, err
}

// remove deletes all files whose names begin with one of some prefixes.
func (b bucket) remove(ctx context.Context, prefixes ...string) error {
	for _, prefix := range prefixes {
		for {
			names, _, err := b.list(ctx, prefix)
			if err == nil && len(names) > 0 {
				err = b.removeNames(ctx, names)
			}
			if err != nil {
				return err
			}
			if len(names) == 0 {
				break
			}
		}
	}
	return nil
}

func (b bucket) removeNames(ctx context.Context, names []string) error {
	type object struct{ Key string }
	in := struct {
		XMLName xml.Name `xml:"Delete"`
		Object  []object
	}{}
	for _, name := range names {
		in.Object = append(in.Object, object{name})
	}
	body, err := xml.Marshal(in)
	if err != nil {
		return err
	}
	answer, err := b.send(ctx, "DeleteObject", http.MethodPost, "?delete=", body)
	if err != nil {
		return err
	}
	var out struct {
		Error []struct{ Key, Code string }
	}
	err = xml.Unmarshal(answer, &out)
	if len(out.Error) > 0 {
		return api.Errorf(api.CodeConflict, "AWS does not delete %q in the bucket %s: %s; %s", out.Error[0].Key, b.name,
			out.Error[0].Code, advise(out.Error[0].Code))
	}
	return err
}

// destroy deletes the bucket with all its files.
func (b bucket) destroy(ctx context.Context) error {
	if err := b.remove(ctx, ""); err != nil {
		return err
	}
	_, err := b.send(ctx, "DeleteBucket", http.MethodDelete, "", nil)
	if refusedAs(err, "NoSuchBucket") {
		return nil
	}
	return err
}
