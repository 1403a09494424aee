package aws

import (
	"cmp"
	"context"
	"errors"
	"net/url"
	"slices"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"slipway/api"
	"slipway/api/managed"
	"slipway/raftstore/state"
)

// versionDays is how long a bucket keeps an object that was overwritten or deleted.
const versionDays = 30

func oldVersionsRule() types.LifecycleRule {
	return types.LifecycleRule{
		ID: aws.String("slipway-old-versions"), Status: types.ExpirationStatusEnabled,
		Filter:                      &types.LifecycleRuleFilter{Prefix: aws.String("")},
		NoncurrentVersionExpiration: &types.NoncurrentVersionExpiration{NoncurrentDays: aws.Int32(versionDays)},
		Expiration:                  &types.LifecycleExpiration{ExpiredObjectDeleteMarker: aws.Bool(true)},
	}
}

// Change implements service. Versioning is the only option.
func (b *buckets) Change(ctx context.Context, r *state.ManagedResource) error {
	if r.Options[managed.Versioning] != "true" {
		return b.setVersioning(ctx, r.ID, types.BucketVersioningStatusSuspended)
	}
	lacks := b.without("the bucket has versioning, but old versions stay there and cost money",
		b.limitVersions(ctx, r.ID))
	if lacks != nil && !errors.As(lacks, new(incomplete)) {
		return lacks
	}
	return cmp.Or(b.setVersioning(ctx, r.ID, types.BucketVersioningStatusEnabled), lacks)
}

func (b *buckets) setVersioning(ctx context.Context, id string, status types.BucketVersioningStatus) error {
	_, err := b.api.PutBucketVersioning(ctx, &s3.PutBucketVersioningInput{Bucket: &id, ExpectedBucketOwner: b.owner(),
		VersioningConfiguration: &types.VersioningConfiguration{Status: status}})
	if b.Endpoint != "" && unimplemented(err) {
		return incomplete{"the bucket works, but its service has no versioning", err}
	}
	return err
}

// limitVersions adds the rule for old versions to the rules of a bucket. It leaves a bucket alone that has such a rule,
// or has had versioning before: the rule would delete versions that someone has chosen to keep.
func (b *buckets) limitVersions(ctx context.Context, id string) error {
	was, err := b.api.GetBucketVersioning(ctx, &s3.GetBucketVersioningInput{Bucket: &id, ExpectedBucketOwner: b.owner()})
	if err != nil || was.Status != "" {
		return err
	}
	has, err := b.api.GetBucketLifecycleConfiguration(ctx,
		&s3.GetBucketLifecycleConfigurationInput{Bucket: &id, ExpectedBucketOwner: b.owner()})
	if refusedAs(err, "NoSuchLifecycleConfiguration") {
		has, err = &s3.GetBucketLifecycleConfigurationOutput{}, nil
	}
	limits := func(rule types.LifecycleRule) bool { return rule.NoncurrentVersionExpiration != nil }
	if err != nil || slices.ContainsFunc(has.Rules, limits) {
		return err
	}
	rules := append(has.Rules, oldVersionsRule())
	_, err = b.api.PutBucketLifecycleConfiguration(ctx, &s3.PutBucketLifecycleConfigurationInput{
		Bucket: &id, ExpectedBucketOwner: b.owner(),
		LifecycleConfiguration:             &types.BucketLifecycleConfiguration{Rules: rules},
		TransitionDefaultMinimumObjectSize: has.TransitionDefaultMinimumObjectSize,
	})
	return err
}

// deleteBucket deletes a bucket that has no objects, even if it has old versions. Those are deleted with the bucket's
// own keys. The rack's keys must not have that right, because no pattern of ARNs could exclude its backup bucket.
func (t *loop) deleteBucket(ctx context.Context, b *buckets, r *state.ManagedResource) error {
	notEmpty := b.Delete(ctx, r)
	if !errors.As(notEmpty, new(kept)) {
		return notEmpty
	}
	withKeys, err := t.Secrets.Managed(r)
	if err != nil {
		return err
	}
	at, err := url.Parse(withKeys)
	if err != nil || at.User == nil {
		return notEmpty
	}
	secret, _ := at.User.Password()
	own := s3.New(b.api.Options(), func(o *s3.Options) {
		o.Credentials = credentials.NewStaticCredentialsProvider(at.User.Username(), secret, "")
	})
	// If the keys do not work any more, the deletion is taken back like that of any bucket that is not empty.
	objects, err := own.ListObjectsV2(ctx, &s3.ListObjectsV2Input{Bucket: &r.ID, MaxKeys: aws.Int32(1)})
	if err != nil || len(objects.Contents) > 0 {
		return notEmpty
	}
	// The markers go last. Without its marker, an old version would be an object again.
	for _, choose := range []func(*s3.ListObjectVersionsOutput) []types.ObjectIdentifier{oldVersions, deleteMarkers} {
		if err := deleteVersions(ctx, own, r.ID, choose); err != nil {
			return err
		}
	}
	return b.Delete(ctx, r)
}

func oldVersions(page *s3.ListObjectVersionsOutput) (all []types.ObjectIdentifier) {
	for _, v := range page.Versions {
		if !aws.ToBool(v.IsLatest) {
			all = append(all, types.ObjectIdentifier{Key: v.Key, VersionId: v.VersionId})
		}
	}
	return all
}

func deleteMarkers(page *s3.ListObjectVersionsOutput) (all []types.ObjectIdentifier) {
	for _, m := range page.DeleteMarkers {
		all = append(all, types.ObjectIdentifier{Key: m.Key, VersionId: m.VersionId})
	}
	return all
}

// deleteVersions deletes what choose returns of each page of a bucket's versions.
func deleteVersions(
	ctx context.Context, c *s3.Client, id string, choose func(*s3.ListObjectVersionsOutput) []types.ObjectIdentifier,
) error {
	for pages := s3.NewListObjectVersionsPaginator(c, &s3.ListObjectVersionsInput{Bucket: &id}); pages.HasMorePages(); {
		page, err := pages.NextPage(ctx)
		if err != nil {
			return err
		}
		chosen := choose(page)
		if len(chosen) == 0 {
			continue
		}
		out, err := c.DeleteObjects(ctx,
			&s3.DeleteObjectsInput{Bucket: &id, Delete: &types.Delete{Objects: chosen, Quiet: aws.Bool(true)}})
		if err != nil {
			return err
		}
		if len(out.Errors) > 0 {
			return api.Errorf(api.CodeConflict, "AWS keeps an old version of %q: %s; delete it there",
				aws.ToString(out.Errors[0].Key), aws.ToString(out.Errors[0].Message))
		}
	}
	return nil
}
