package backups

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"slipway/api"
)

// s3Bucket stores files in a bucket of a service with the S3 protocol, such as AWS, MinIO, Ceph or Cloudflare R2.
//
// Its errors are for users: they name the bucket, the problem, and what to do. If the service hangs, a call fails
// after idleMax instead of blocking a goroutine forever. No file is held in memory.
type s3Bucket struct {
	client *minio.Client
	at     api.BackupStore
	secret string
	check  time.Duration // how long Check waits
}

// bucketCheckMax limits Check, because a user waits for it.
const bucketCheckMax = 20 * time.Second

// bucketTriesMax is how often a request is tried if the service does not answer, or answers with a temporary error.
const bucketTriesMax = 3

// OpenBucket returns a client of a bucket. It sends no request yet.
func OpenBucket(at api.BackupStore, secret string) (*s3Bucket, error) {
	u, err := url.Parse(at.Endpoint)
	if err != nil || u.Scheme != "https" && u.Scheme != "http" || u.Host == "" || strings.Trim(u.Path, "/") != "" ||
		u.RawQuery != "" || u.User != nil {
		return nil, api.Errorf(api.CodeInvalid, "endpoint %.200q is not a URL such as https://s3.example.com", at.Endpoint)
	}
	client, err := minio.New(u.Host, &minio.Options{
		Creds: credentials.NewStaticV4(at.AccessKey, secret, ""), Secure: u.Scheme == "https", Region: at.Region,
		Transport: bucketTransport(), MaxRetries: bucketTriesMax,
	})
	if err != nil {
		return nil, api.Errorf(api.CodeInvalid, "bucket %s: %w", at.URL(), err)
	}
	return &s3Bucket{client, at, secret, bucketCheckMax}, nil
}

// Put stores a file from its beginning, and replaces one with the same name.
func (b *s3Bucket) Put(ctx context.Context, name string, f *os.File) error {
	info, err := f.Stat()
	if err != nil {
		return err
	}
	// The transport protects the data. Callers that want to be sure read the file back.
	_, err = b.client.PutObject(ctx, b.at.Bucket, name, f, info.Size(), minio.PutObjectOptions{DisableContentSha256: true})
	return b.explain("write to", err)
}

// Get reads a file. The reader returns errors of the transfer.
func (b *s3Bucket) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	object, err := b.client.GetObject(ctx, b.at.Bucket, name, minio.GetObjectOptions{})
	if err != nil {
		return nil, b.explain("read from", err)
	}
	return &objectReader{object, b}, nil
}

type objectReader struct {
	*minio.Object
	b *s3Bucket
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
func (b *s3Bucket) Remove(ctx context.Context, name string) error {
	err := b.explain("remove from", b.client.RemoveObject(ctx, b.at.Bucket, name, minio.RemoveObjectOptions{}))
	if api.CodeOf(err) == api.CodeNotFound {
		return nil
	}
	return err
}

// Check writes a file, reads it back and removes it.
func (b *s3Bucket) Check(ctx context.Context) error {
	ctx, cancel := context.WithTimeoutCause(ctx, b.check,
		api.Errorf(api.CodeUnavailable, "%s does not answer within %s", b.at.Endpoint, b.check))
	defer cancel()
	name, text := "slipway-check-"+rand.Text(), "This file shows that backups can be kept here."
	_, err := b.client.PutObject(ctx, b.at.Bucket, name, strings.NewReader(text), int64(len(text)),
		minio.PutObjectOptions{DisableContentSha256: true})
	if err != nil {
		return bucketCause(ctx, b.explain("write to", err))
	}
	defer func() { _ = b.Remove(ctx, name) }() // if this fails, only a few bytes stay
	r, err := b.Get(ctx, name)
	if err != nil {
		return bucketCause(ctx, err)
	}
	defer r.Close()
	back, err := io.ReadAll(r)
	if err == nil && string(back) != text {
		err = api.Errorf(api.CodeInternal, "bucket %s: what was written is not what is read", b.at.URL())
	}
	return bucketCause(ctx, err)
}

// bucketCause returns the cause of ctx's end instead of err, if ctx has ended.
func bucketCause(ctx context.Context, err error) error {
	if err != nil && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

// explain turns an error into one for the user who configured the bucket.
func (b *s3Bucket) explain(what string, err error) error {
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
		code, text = api.CodeInvalid,
			fmt.Sprintf("access key %s may not do that; it has to read, write and delete", b.at.AccessKey)
	case "AuthorizationHeaderMalformed", "PermanentRedirect", "InvalidRegion":
		code, text = api.CodeInvalid, "it is in another region: "+answer.Message
	case "":
		return api.Errorf(code, "%s bucket %s: %w", what, b.at.URL(), err)
	default:
		text = answer.Code + ": " + answer.Message
	}
	return api.Errorf(code, "%s bucket %s: %s", what, b.at.URL(), text)
}
