package bucket

import (
	"cmp"
	"context"
	"encoding/xml"
	"fmt"
	"io"
	"net/http"
	"net/url"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/lifecycle"
	"github.com/minio/minio-go/v7/pkg/signer"

	"slipway/api"
)

// emptySum is the SHA-256 of nothing, which requests without a body are signed with.
const emptySum = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"

// settingMax limits the answer about a setting, in bytes.
const settingMax = 64 << 10

// Advise returns what the operator may want to change in the settings of the bucket, which the rack leaves alone.
// Services that do not know these settings get no advice. Call Check first, to include what the key may do.
func (b *Client) Advise(ctx context.Context) (notes []string) {
	ctx, cancel := context.WithTimeout(ctx, b.check)
	defer cancel()
	switch closed, code := b.closed(ctx); {
	case code == "AccessDenied":
		notes = append(notes, "the access key may not read whether the bucket is closed to the public; "+
			"look for Block Public Access in the settings of the bucket")
	case code == "NoSuchPublicAccessBlockConfiguration" || code == "" && !closed:
		notes = append(notes, "the bucket could be opened to the public; turn on Block Public Access in its settings")
	}
	protection, _ := b.Protection(ctx) // after an error, the settings are unknown
	notes = append(notes, protectionNotes(protection, b.rights.Load())...)
	config, err := b.client.GetBucketLifecycle(ctx, b.at.Bucket)
	versions := protection.Versioning == api.FeatureOn
	switch {
	case err == nil && config != nil:
		return append(notes, lifecycleNotes(config.Rules, versions)...)
	case minio.ToErrorResponse(err).Code == "NoSuchLifecycleConfiguration":
		return append(notes, lifecycleNotes(nil, versions)...)
	case versions:
		return append(notes, "the bucket keeps versions, and the rack cannot read its lifecycle rules; "+
			"check that a rule expires noncurrent versions, or deleted files are billed forever")
	}
	return notes
}

// protectionNotes describes what versions and locks protect. tried is nil if the key's rights were not tested.
func protectionNotes(p api.BucketProtection, tried *rights) (notes []string) {
	tried = cmp.Or(tried, &rights{})
	note := func(applies bool, text string) {
		if applies {
			notes = append(notes, text)
		}
	}
	versions, locked := p.Versioning == api.FeatureOn, p.Lock == api.FeatureOn
	note(p.DeleteDenied, "the access key may not delete; backups work, but expired files stay in the bucket and are "+
		"billed until the key may delete them")
	note(p.DeleteDenied && p.Versioning == api.FeatureOff, "the bucket keeps no versions, so the access key can still "+
		"destroy backups by overwriting them; turn on versioning and Object Lock")
	note(tried.destroys && locked, "the access key can bypass Object Lock and destroy backups; "+
		"use compliance mode, or deny s3:BypassGovernanceRetention")
	note(tried.destroys && !locked, "the access key can delete old versions, so they do not protect backups from "+
		"someone who takes over the rack; turn on Object Lock with a default retention")
	note(versions && p.Lock == api.FeatureUnknown, "the rack cannot read whether the bucket has Object Lock, so it "+
		"does not extend the locks of files that backups still need; allow s3:GetBucketObjectLockConfiguration")
	note(tried.cannotReadPast, "the access key cannot read old versions, so slipwayd restore --as-of needs another "+
		"key; allow s3:ListBucketVersions and s3:GetObjectVersion")
	note(tried.cannotExtend, fmt.Sprintf("the access key cannot extend locks, so each file loses its lock %s after "+
		"its upload, even if backups still need it; allow s3:GetObjectRetention and s3:PutObjectRetention",
		days(p.LockDays)))
	return notes
}

func days(n int) string {
	if n == 1 {
		return "1 day"
	}
	return fmt.Sprintf("%d days", n)
}

// coversBucket reports whether a lifecycle rule applies to all files. One with a filter may cover other files than the
// rack's.
func coversBucket(r lifecycle.Rule) bool {
	return r.Status == "Enabled" && r.Prefix == "" && r.RuleFilter.IsNull()
}

// lifecycleNotes names the lifecycle rules that a bucket lacks.
func lifecycleNotes(rules []lifecycle.Rule, versions bool) (notes []string) {
	var aborts, expires bool
	for _, r := range rules {
		if !coversBucket(r) {
			continue
		}
		aborts = aborts || !r.AbortIncompleteMultipartUpload.IsDaysNull()
		expires = expires || !r.NoncurrentVersionExpiration.IsDaysNull()
	}
	if versions && !expires {
		notes = append(notes, "the bucket keeps versions, so deleted files are billed forever; add a lifecycle rule "+
			"for the whole bucket that expires noncurrent versions and removes expired delete markers")
	}
	if !aborts {
		notes = append(notes, "the parts of interrupted uploads stay in the bucket; add a lifecycle rule that deletes "+
			"incomplete multipart uploads after 7 days")
	}
	return notes
}

// closed asks whether all kinds of public access are blocked. code is why there is no answer; "" if there is one. The
// client of the bucket does not know this setting.
func (b *Client) closed(ctx context.Context) (closed bool, code string) {
	at, err := url.JoinPath(b.at.Endpoint, b.at.Bucket)
	if err != nil {
		return false, "no URL"
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, at+"/?publicAccessBlock=", nil)
	if err != nil {
		return false, "no request"
	}
	r.Close = true
	r.Header.Set("X-Amz-Content-Sha256", emptySum)
	keys, err := b.keys.GetWithContext(nil)
	if err != nil {
		return false, "no keys"
	}
	r = signer.SignV4(*r, keys.AccessKeyID, keys.SecretAccessKey, keys.SessionToken, cmp.Or(b.at.Region, "us-east-1"))
	res, err := transport().RoundTrip(r)
	if err != nil {
		return false, "no answer"
	}
	defer res.Body.Close()
	var answer struct {
		XMLName                                                                     xml.Name
		Code                                                                        string
		BlockPublicAcls, IgnorePublicAcls, BlockPublicPolicy, RestrictPublicBuckets bool
	}
	err = xml.NewDecoder(io.LimitReader(res.Body, settingMax)).Decode(&answer)
	if err != nil || answer.XMLName.Local != "PublicAccessBlockConfiguration" {
		return false, cmp.Or(answer.Code, "another answer")
	}
	return answer.BlockPublicAcls && answer.IgnorePublicAcls && answer.BlockPublicPolicy &&
		answer.RestrictPublicBuckets, ""
}
