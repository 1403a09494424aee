package bucket

import (
	"context"
	"crypto/rand"
	"io"
	"net/http"
	"strings"

	"github.com/minio/minio-go/v7"

	"slipway/api"
)

// checkText is the content of the file that Check writes.
const checkText = "This file shows that backups can be kept here."

// rights is what Check has found out about the access key in a bucket with versions.
type rights struct {
	// destroys means that the key has deleted a new version for good.
	destroys bool
	// cannotReadPast and cannotExtend mean that the key may not read old versions, and may not extend locks.
	cannotReadPast, cannotExtend bool
}

// Check writes a file, reads it back, lists it and removes it. A key that may not delete passes. In a bucket with
// versions, Check also tries what the key may do with the file's version. Advise reports both. A bucket that
// deletes current files by itself fails.
func (b *Client) Check(ctx context.Context) error {
	ctx, cancel := context.WithTimeoutCause(ctx, b.check,
		api.Errorf(api.CodeUnavailable, "%s does not answer within %s", b.at.Endpoint, b.check))
	defer cancel()
	name := "slipway-check-" + rand.Text()
	version, err := b.put(ctx, name, strings.NewReader(checkText), int64(len(checkText)))
	if err != nil {
		return cause(ctx, err)
	}
	err = b.readCheck(ctx, name, "")
	if err == nil {
		_, err = b.List(ctx, name)
	}
	var found rights
	if err == nil && version != "" {
		found, err = b.tryVersion(ctx, name, version)
	}
	b.rights.Store(&found)
	if failed := IgnoreDenied(b.Remove(ctx, name)); err == nil {
		err = failed
	}
	if err != nil {
		return cause(ctx, err)
	}
	return b.checkLifecycle(ctx)
}

// checkLifecycle refuses a rule that expires current files, because even the newest backup needs old files.
func (b *Client) checkLifecycle(ctx context.Context) error {
	config, err := b.client.GetBucketLifecycle(ctx, b.at.Bucket)
	if err != nil || config == nil {
		return nil // the bucket has no rules, or the key may not read them
	}
	for _, r := range config.Rules {
		if coversBucket(r) && (!r.Expiration.IsDaysNull() || !r.Expiration.IsDateNull()) {
			return api.Errorf(api.CodeConflict, "bucket %s: lifecycle rule %.64q deletes current files, which backups "+
				"still need; let it expire only noncurrent versions", b.at.URL(), r.ID)
		}
	}
	return nil
}

// readCheck reads a version of the file of a check.
func (b *Client) readCheck(ctx context.Context, name, version string) error {
	r, err := b.get(ctx, name, version)
	if err != nil {
		return err
	}
	defer r.Close()
	back, err := io.ReadAll(r)
	if err == nil && string(back) != checkText {
		return api.Errorf(api.CodeInternal, "bucket %s: what was written is not what is read", b.at.URL())
	}
	return err
}

// tryVersion reads a version of the file of a check, extends its lock, and tries to delete it for good.
func (b *Client) tryVersion(ctx context.Context, name, version string) (r rights, err error) {
	_, unlisted := b.History(ctx, name)
	r.cannotReadPast = unlisted != nil || b.readCheck(ctx, name, version) != nil
	p, err := b.Protection(ctx)
	if err != nil {
		return r, err
	}
	if p.Lock == api.FeatureOn {
		r.cannotExtend = b.tryExtending(ctx, name) != nil
	}
	options := minio.RemoveObjectOptions{VersionID: version}
	err = b.client.RemoveObject(ctx, b.at.Bucket, name, options)
	if refused(err) && p.Lock != api.FeatureOff {
		options.GovernanceBypass = true
		err = b.client.RemoveObject(ctx, b.at.Bucket, name, options)
	}
	if refused(err) {
		return r, nil
	}
	r.destroys = err == nil
	return r, b.explain("remove a version from", err)
}

// refused reports whether the service has answered that it will not do something, so that a retry is of no use.
func refused(err error) bool {
	status := minio.ToErrorResponse(err).StatusCode
	return status/100 == 4 && status != http.StatusRequestTimeout && status != http.StatusTooManyRequests ||
		status == http.StatusNotImplemented
}
