// Package bucket serves a directory as a bucket of S3, with versitygw. Objects are plain files with extended
// attributes, so the backups, moves and clones of volumes work for them.
//
// The library never syncs, stores some keys under other names, and keeps uploads that have broken off. This package
// adds the syncs, and refuses those keys and uploads. DESIGN.md has what else it adds, and why.
//
// Goroutines: one for each connection, and one that ends old uploads.
package bucket

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"
	"runtime/debug"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/versity/versitygw/auth"
	"github.com/versity/versitygw/backend/posix"
	"github.com/versity/versitygw/s3api"
	"github.com/versity/versitygw/s3api/middlewares"
	"github.com/versity/versitygw/s3api/utils"
	"golang.org/x/sync/semaphore"

	"slipway/api"
)

// Limits of the server. With these, it stays within the default memory of a bucket.
const (
	requestsMax = 2000
	uploadsMax  = 500 // of those requests; the rest are left for reads
	actionsMax  = 64  // that use the disk at a time, apart from uploads
	copiesMax   = 16  // of those actions
	listingsMax = 4
	bufferSize  = 32 << 10 // each upload has one
	memoryGoal  = 80 << 20 // near this, the garbage collector works harder
	partsMax    = 10000    // as at AWS
	copyMax     = 5 << 30  // as at AWS
)

// Config is what Serve needs.
type Config struct {
	Addr, Dir, Name string
	User, Password  string // the access key, and the secret key until SetKeys replaces it
	Public          Public
}

// Serve serves a bucket in a directory until ctx ends. It changes the working directory of the program to that.
func Serve(ctx context.Context, cfg Config) error {
	if cfg.User == "" || cfg.Password == "" {
		return errors.New("a bucket needs BUCKET_USER and BUCKET_PASSWORD")
	}
	debug.SetMemoryLimit(memoryGoal)
	s, err := openStore(cfg.Dir, cfg.Name)
	if err != nil {
		return err
	}
	rules, err := loadRules(cfg.Name, cfg.Public)
	if err != nil {
		return err
	}
	if err := s.ensureBucket(ctx, cfg.User); err != nil {
		return fmt.Errorf("create the bucket in %s: %w", cfg.Dir, err)
	}
	server, err := newServer(front{s, newKeyring(cfg.User, cfg.Password), rules, semaphore.NewWeighted(uploadsMax)})
	if err != nil {
		return err
	}
	go s.sweep(ctx)
	failed := make(chan error, 1)
	go func() { failed <- server.ServeMultiPort([]string{cfg.Addr}) }()
	select {
	case err := <-failed:
		return err
	case <-ctx.Done():
		return server.ShutDown()
	}
}

func openStore(dir, name string) (store, error) {
	strict := name != api.PlainBucketName
	utils.SetBucketNameValidationStrict(strict)
	if err := os.MkdirAll(dir, 0o755); err != nil { // that of a test has no volume
		return store{}, err
	}
	files, err := posix.New(dir, syncedAttributes{}, posix.PosixOpts{
		ValidateBucketNames: strict, Concurrency: actionsMax, IOBufferSize: bufferSize, CopyObjectThreshold: copyMax,
		ForceNoObjLockFile: true, // no other process has the directory
	})
	return store{files, name, semaphore.NewWeighted(listingsMax), semaphore.NewWeighted(copiesMax)}, err
}

func newServer(f front) (*s3api.S3ApiServer, error) {
	root := middlewares.RootUserConfig{Access: rand.Text(), Secret: rand.Text()} // unused, because it cannot be rotated
	return s3api.New(f.store, root, api.BucketRegion, f.keys, nil, nil, nil, nil,
		s3api.WithQuiet(), s3api.WithKeepAlive(), s3api.WithHealth("/health"), s3api.WithMpMaxParts(partsMax),
		s3api.WithConcurrencyLimiter(2*requestsMax, requestsMax), s3api.WithMiddleware("/", f.handle),
		s3api.WithCORSAllowOrigin("*")) // a signature gives the right, and no cookie does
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
