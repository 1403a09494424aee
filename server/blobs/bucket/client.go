package bucket

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"slipway/api"
)

// Client stores files in a bucket of a service with the S3 protocol, such as AWS, MinIO, Ceph or Cloudflare R2.
//
// Its errors are for users: they name the bucket, the problem, and what to do. If the service hangs, a call fails
// after idleMax instead of blocking a goroutine forever. No file is held in memory.
type Client struct {
	client *minio.Client
	at     api.BackupStore
	keys   *credentials.Credentials
	check  time.Duration // how long Check waits
}

// checkMax limits Check, because a user waits for it.
const checkMax = 20 * time.Second

// triesMax is how often a request is tried if the service does not answer, or answers with a temporary error.
const triesMax = 3

// Open returns a client of a bucket. It sends no request yet.
func Open(at api.BackupStore, secret string) (*Client, error) {
	u, err := url.Parse(at.Endpoint)
	if err != nil || u.Scheme != "https" && u.Scheme != "http" || u.Host == "" || strings.Trim(u.Path, "/") != "" ||
		u.RawQuery != "" || u.User != nil {
		return nil, api.Errorf(api.CodeInvalid, "endpoint %.200q is not a URL such as https://s3.example.com", at.Endpoint)
	}
	keys := credentials.NewStaticV4(at.AccessKey, secret, "")
	if at.AccessKey == api.RoleKey && secret == "" {
		keys = credentials.New(newRole())
	}
	client, err := minio.New(u.Host, &minio.Options{
		Creds: keys, Secure: u.Scheme == "https", Region: at.Region,
		Transport: transport(), MaxRetries: triesMax,
	})
	if err != nil {
		return nil, api.Errorf(api.CodeInvalid, "bucket %s: %w", at.URL(), err)
	}
	return &Client{client, at, keys, checkMax}, nil
}

// URL returns the URL of the bucket.
func (b *Client) URL() string { return b.at.URL() }

// Put stores size bytes, and replaces a file with the same name.
func (b *Client) Put(ctx context.Context, name string, r io.Reader, size int64) error {
	// The transport protects the data. Callers that want to be sure read the file back.
	_, err := b.client.PutObject(ctx, b.at.Bucket, name, r, size, minio.PutObjectOptions{DisableContentSha256: true})
	return b.explain("write to", err)
}

// Object is a file in a bucket.
type Object struct {
	Name string
	Size int64
}

// List returns the files whose names begin with a prefix, without it, sorted by name.
func (b *Client) List(ctx context.Context, prefix string) (all []Object, err error) {
	for o := range b.client.ListObjectsIter(ctx, b.at.Bucket, minio.ListObjectsOptions{Prefix: prefix, Recursive: true}) {
		if o.Err != nil {
			return nil, b.explain("list", o.Err)
		}
		all = append(all, Object{strings.TrimPrefix(o.Key, prefix), o.Size})
	}
	if ctx.Err() != nil { // the list ends early without an error
		return nil, context.Cause(ctx)
	}
	slices.SortFunc(all, func(a, b Object) int { return strings.Compare(a.Name, b.Name) })
	return all, nil
}

// Get reads a file. The reader returns errors of the transfer.
func (b *Client) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	object, err := b.client.GetObject(ctx, b.at.Bucket, name, minio.GetObjectOptions{})
	if err != nil {
		return nil, b.explain("read from", err)
	}
	return &objectReader{object, b}, nil
}

type objectReader struct {
	*minio.Object
	b *Client
}

// Read implements io.Reader.
func (r *objectReader) Read(p []byte) (int, error) {
	n, err := r.Object.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		err = r.b.explain("read from", err)
	}
	return n, err
}

// Remove removes a file. It is no error if the file does not exist.
func (b *Client) Remove(ctx context.Context, name string) error {
	err := b.explain("remove from", b.client.RemoveObject(ctx, b.at.Bucket, name, minio.RemoveObjectOptions{}))
	if api.CodeOf(err) == api.CodeNotFound {
		return nil
	}
	return err
}

// Check writes a file, reads it back, lists it and removes it.
func (b *Client) Check(ctx context.Context) error {
	ctx, cancel := context.WithTimeoutCause(ctx, b.check,
		api.Errorf(api.CodeUnavailable, "%s does not answer within %s", b.at.Endpoint, b.check))
	defer cancel()
	name, text := "slipway-check-"+rand.Text(), "This file shows that backups can be kept here."
	_, err := b.client.PutObject(ctx, b.at.Bucket, name, strings.NewReader(text), int64(len(text)),
		minio.PutObjectOptions{DisableContentSha256: true})
	if err != nil {
		return cause(ctx, b.explain("write to", err))
	}
	defer func() { _ = b.Remove(ctx, name) }() // if this fails, only a few bytes stay
	r, err := b.Get(ctx, name)
	if err != nil {
		return cause(ctx, err)
	}
	defer r.Close()
	back, err := io.ReadAll(r)
	if err == nil && string(back) != text {
		err = api.Errorf(api.CodeInternal, "bucket %s: what was written is not what is read", b.at.URL())
	}
	if err == nil {
		_, err = b.List(ctx, name)
	}
	return cause(ctx, err)
}

// cause returns the cause of ctx's end instead of err, if ctx has ended.
func cause(ctx context.Context, err error) error {
	if err != nil && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

// explain turns an error into one for the user who configured the bucket.
func (b *Client) explain(what string, err error) error {
	if err == nil {
		return nil
	}
	var told *api.Error
	if errors.As(err, &told) {
		return err
	}
	answer := minio.ToErrorResponse(err)
	code, text := api.CodeUnavailable, ""
	switch answer.Code {
	case "NoSuchBucket":
		code, text = api.CodeInvalid, "there is no such bucket; create it first"
	case "NoSuchKey":
		code, text = api.CodeNotFound, "it does not have this file"
	case "InvalidAccessKeyId":
		code, text = api.CodeInvalid, fmt.Sprintf("access key %s is not known there", b.at.AccessKey)
	case "SignatureDoesNotMatch":
		code, text = api.CodeInvalid, fmt.Sprintf("the secret key is not that of access key %s", b.at.AccessKey)
	case "AccessDenied":
		who := "access key " + b.at.AccessKey
		if b.at.AccessKey == api.RoleKey {
			who = "the role of this machine"
		}
		code, text = api.CodeInvalid, who+" may not do that; it has to read, write, list and delete"
	case "QuotaExceeded", "XMinioStorageFull", "XMinioAdminBucketQuotaExceeded", "InsufficientStorage", "StorageFull":
		code, text = api.CodeExhausted, "it is full; make room there, or raise its quota"
	case "AuthorizationHeaderMalformed", "PermanentRedirect", "InvalidRegion":
		code, text = api.CodeInvalid, "it is in another region: "+answer.Message
	case "":
		return api.Errorf(code, "%s bucket %s: %w", what, b.at.URL(), err)
	default:
		text = answer.Code + ": " + answer.Message
	}
	return api.Errorf(code, "%s bucket %s: %s", what, b.at.URL(), text)
}
