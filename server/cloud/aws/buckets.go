package aws

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/retry"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/aws/smithy-go"

	"slipway/api"
	"slipway/api/managed"
	"slipway/raftstore/state"
	steps "slipway/server/steps/managed"
)

// buckets are those of S3.
type buckets struct {
	*account
	api *s3.Client
}

func newBuckets(a *account) *buckets {
	return &buckets{a, s3.NewFromConfig(a.config, func(o *s3.Options) {
		o.UsePathStyle = a.Endpoint != "" // other stores have no names for each bucket
		o.RequestChecksumCalculation = aws.RequestChecksumCalculationWhenRequired
	})}
}

// List implements service.
func (b *buckets) List(ctx context.Context) (map[string]steps.Thing, error) {
	kind, _ := managed.KindOf("s3", "")
	all := map[string]steps.Thing{}
	pages := s3.NewListBucketsPaginator(b.api,
		&s3.ListBucketsInput{Prefix: aws.String(managed.Prefix), BucketRegion: &b.Region})
	for pages.HasMorePages() {
		page, err := pages.NextPage(ctx)
		if err != nil {
			return nil, err
		}
		for _, one := range page.Buckets {
			id := aws.ToString(one.Name)
			all[id] = steps.Thing{State: "available", Usable: true, Address: kind.Address(id, 0, false)}
		}
	}
	return all, nil
}

// owner returns who must have the bucket, so that nobody can take its name; nil if that is not known.
func (b *buckets) owner() *string {
	if b.Number == "" {
		return nil
	}
	return &b.Number
}

// Create implements service. AWS encrypts what is in buckets by itself.
func (b *buckets) Create(ctx context.Context, r *state.ManagedResource, _ string) error {
	in := &s3.CreateBucketInput{Bucket: &r.ID, CreateBucketConfiguration: &types.CreateBucketConfiguration{}}
	if b.Region != "us-east-1" { // which has no name here
		in.CreateBucketConfiguration.LocationConstraint = types.BucketLocationConstraint(b.Region)
	}
	for _, t := range b.tags(r) {
		in.CreateBucketConfiguration.Tags = append(in.CreateBucketConfiguration.Tags, types.Tag{Key: &t[0], Value: &t[1]})
	}
	_, err := b.api.CreateBucket(ctx, in)
	if _, exists := errors.AsType[*types.BucketAlreadyOwnedByYou](err); exists {
		err = b.isOurs(ctx, r.ID)
	}
	if err == nil && r.Options[managed.Versioning] == "true" {
		err = b.setVersioning(ctx, r.ID, types.BucketVersioningStatusEnabled)
	}
	if err != nil && !errors.As(err, new(incomplete)) {
		return err
	}
	return cmp.Or(b.protect(ctx, r.ID), err)
}

// uploadDays is how long an upload in parts may take. AWS bills the parts of those that nobody completes.
const uploadDays = 7

// protect keeps the public out of a new bucket, and makes AWS delete incomplete uploads and old versions. Nobody sets
// this again later, because an operator may have changed it.
func (b *buckets) protect(ctx context.Context, id string) error {
	_, err := b.api.PutPublicAccessBlock(ctx, &s3.PutPublicAccessBlockInput{Bucket: &id, ExpectedBucketOwner: b.owner(),
		PublicAccessBlockConfiguration: &types.PublicAccessBlockConfiguration{
			BlockPublicAcls: aws.Bool(true), BlockPublicPolicy: aws.Bool(true),
			IgnorePublicAcls: aws.Bool(true), RestrictPublicBuckets: aws.Bool(true),
		}})
	if err != nil {
		return b.without("the bucket works, but the rack cannot block public access", err)
	}
	_, err = b.api.PutBucketLifecycleConfiguration(ctx, &s3.PutBucketLifecycleConfigurationInput{
		Bucket: &id, ExpectedBucketOwner: b.owner(), LifecycleConfiguration: &types.BucketLifecycleConfiguration{
			Rules: []types.LifecycleRule{{
				ID: aws.String("slipway-incomplete-uploads"), Status: types.ExpirationStatusEnabled,
				Filter:                         &types.LifecycleRuleFilter{Prefix: aws.String("")},
				AbortIncompleteMultipartUpload: &types.AbortIncompleteMultipartUpload{DaysAfterInitiation: aws.Int32(uploadDays)},
			}, oldVersionsRule()},
		}})
	return b.without("the bucket works, but incomplete uploads and old versions stay there and cost money", err)
}

// without returns the error for a setting that a bucket can do without, if AWS refuses it for good. Keys may have the
// policy of an older version, and other services do not know every setting.
func (b *buckets) without(what string, err error) error {
	refused, ok := errors.AsType[smithy.APIError](err)
	if !ok || refused.ErrorCode() != "AccessDenied" &&
		(b.Endpoint == "" || retry.IsErrorThrottles(retry.DefaultThrottles).IsErrorThrottle(err).Bool()) {
		return err
	}
	return incomplete{what, err}
}

func (b *buckets) isOurs(ctx context.Context, id string) error {
	has, err := b.api.GetBucketTagging(ctx, &s3.GetBucketTaggingInput{Bucket: &id, ExpectedBucketOwner: b.owner()})
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(has.TagSet, func(t types.Tag) bool {
		return aws.ToString(t.Key) == tagRack && aws.ToString(t.Value) == b.rack
	}) {
		return api.Errorf(api.CodeConflict, "AWS has another bucket with the name %s; remove it there", id)
	}
	return nil
}

// Delete implements service. AWS refuses to delete a bucket with objects, and the rack leaves them.
func (b *buckets) Delete(ctx context.Context, r *state.ManagedResource) error {
	_, err := b.api.DeleteBucket(ctx, &s3.DeleteBucketInput{Bucket: &r.ID, ExpectedBucketOwner: b.owner()})
	switch {
	case err == nil, refusedAs(err, "NoSuchBucket"):
		return b.revoke(ctx, r.ID)
	case refusedAs(err, "BucketNotEmpty"):
		return kept{err}
	}
	return err
}
