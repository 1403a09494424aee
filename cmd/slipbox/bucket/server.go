// Package bucket serves a directory as a bucket of S3, with versitygw. Objects are plain files with extended
// attributes, so the backups, moves and clones of volumes work for them.
//
// The library never syncs, stores some keys under other names, and keeps uploads that have broken off. This package
// adds the syncs, and refuses those keys and uploads.
//
// Goroutines: one for each connection, and one that ends old uploads.
package bucket

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/versity/versitygw/auth"
	"github.com/versity/versitygw/backend/posix"
	"github.com/versity/versitygw/s3api"
	"github.com/versity/versitygw/s3api/middlewares"
	"github.com/versity/versitygw/s3api/utils"

	"slipway/api"
)

// Limits of the server. With these, it stays within the default memory of a bucket.
const (
	requestsMax = 2000
	actionsMax  = 64 // that use the disk at a time; each has a buffer
	bufferSize  = 256 << 10
	partsMax    = 10000   // as at AWS
	copyMax     = 5 << 30 // as at AWS
)

// Serve serves a bucket in a directory until ctx ends. It changes the working directory of the program to that.
func Serve(ctx context.Context, addr, dir, name, user, password string) error {
	strict := name != api.PlainBucketName
	utils.SetBucketNameValidationStrict(strict)
	if user == "" || password == "" {
		return errors.New("a bucket needs BUCKET_USER and BUCKET_PASSWORD")
	}
	if err := os.MkdirAll(dir, 0o755); err != nil { // that of a test has no volume
		return err
	}
	files, err := posix.New(dir, syncedAttributes{}, posix.PosixOpts{
		ValidateBucketNames: strict, Concurrency: actionsMax, IOBufferSize: bufferSize, CopyObjectThreshold: copyMax,
		ForceNoObjLockFile: true, // no other process has the directory
	})
	if err != nil {
		return err
	}
	s := store{files, name}
	if err := s.ensureBucket(ctx, user); err != nil {
		return fmt.Errorf("create the bucket in %s: %w", dir, err)
	}
	root := auth.Account{Access: user, Secret: password, Role: auth.RoleAdmin}
	server, err := s3api.New(s, middlewares.RootUserConfig{Access: user, Secret: password}, api.BucketRegion,
		auth.NewIAMServiceSingle(root), nil, nil, nil, nil,
		s3api.WithQuiet(), s3api.WithKeepAlive(), s3api.WithHealth("/health"), s3api.WithMpMaxParts(partsMax),
		s3api.WithConcurrencyLimiter(2*requestsMax, requestsMax), s3api.WithMiddleware("/", prepareForms),
		s3api.WithCORSAllowOrigin("*")) // a signature gives the right, and no cookie does
	if err != nil {
		return err
	}
	go s.sweep(ctx)
	failed := make(chan error, 1)
	go func() { failed <- server.ServeMultiPort([]string{addr}) }()
	select {
	case err := <-failed:
		return err
	case <-ctx.Done():
		return server.ShutDown()
	}
}

// ensureBucket creates the bucket at the first start.
func (s store) ensureBucket(ctx context.Context, owner string) error {
	if acl, err := s.GetBucketAcl(ctx, &s3.GetBucketAclInput{Bucket: &s.bucket}); err == nil && len(acl) > 0 {
		return nil
	}
	acl, err := json.Marshal(auth.ACL{Owner: owner})
	if err != nil {
		return err
	}
	if err := os.MkdirAll(s.bucket, 0o755); err != nil { // an earlier start may have come this far
		return err
	}
	return errors.Join(s.PutBucketOwnershipControls(ctx, s.bucket, types.ObjectOwnershipBucketOwnerEnforced),
		s.PutBucketAcl(ctx, s.bucket, acl), syncUp(s.bucket))
}

// uploadMax is how long an upload in parts may take, as in the buckets that the rack creates at AWS.
const uploadMax = 7 * 24 * time.Hour

// sweep deletes the parts of uploads that nobody has completed, now and then each day.
func (s store) sweep(ctx context.Context) {
	for {
		if err := s.abortBefore(ctx, time.Now().Add(-uploadMax)); err != nil {
			log.Println("old uploads not deleted:", err)
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(24 * time.Hour):
		}
	}
}

func (s store) abortBefore(ctx context.Context, limit time.Time) error {
	list, err := s.ListMultipartUploads(ctx,
		&s3.ListMultipartUploadsInput{Bucket: &s.bucket, MaxUploads: new(int32(1 << 20))})
	for _, u := range list.Uploads {
		if u.Initiated.Before(limit) {
			err = errors.Join(err,
				s.AbortMultipartUpload(ctx, &s3.AbortMultipartUploadInput{Bucket: &s.bucket, Key: &u.Key, UploadId: &u.UploadID}))
		}
	}
	return err
}
