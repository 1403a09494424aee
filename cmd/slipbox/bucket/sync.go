package bucket

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/versity/versitygw/backend/meta"
	"github.com/versity/versitygw/s3err"
)

// syncedAttributes stores attributes so that they survive a loss of power.
//
// It also syncs the data of each upload. The library writes an upload to a file without a name, then gives it its
// attributes, and then its name. So the ETag marks the one moment, in all kinds of uploads, at which the data are whole
// and the old object is still there. A loss of power then leaves one of the two, and never a file of zeros.
type syncedAttributes struct{ meta.XattrMeta }

// StoreAttribute implements meta.MetadataStorer. f is nil for an object that has its name.
func (a syncedAttributes) StoreAttribute(f *os.File, bucket, object, attribute string, value []byte) error {
	switch err := a.XattrMeta.StoreAttribute(f, bucket, object, attribute, value); {
	case err != nil:
		return forClient(err)
	case f == nil:
		return syncOne(filepath.Join(bucket, object))
	case attribute == "etag":
		return forClient(f.Sync())
	}
	return nil
}

// DeleteAttribute implements meta.MetadataStorer.
func (a syncedAttributes) DeleteAttribute(bucket, object, attribute string) error {
	if err := a.XattrMeta.DeleteAttribute(bucket, object, attribute); err != nil {
		return err
	}
	return syncOne(filepath.Join(bucket, object))
}

// syncUp syncs a file and each directory above it, up to the working directory: any of them may be new, also by
// another upload that has not synced it yet. To sync the whole file system instead would stall a database on it.
func syncUp(path string) error {
	for ; path != "."; path = filepath.Dir(path) {
		if err := syncOne(path); err != nil {
			return err
		}
	}
	return syncOne(".")
}

// syncOne syncs a file or a directory, if it is there.
func syncOne(path string) error {
	f, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
		return nil
	}
	if err != nil {
		return err
	}
	defer f.Close()
	return forClient(f.Sync())
}

// forClient tells a client of a full disk. Of other errors, it only hears that the server has failed.
func forClient(err error) error {
	switch {
	case errors.Is(err, syscall.ENOSPC):
		return s3err.GetAPIError(s3err.ErrNoSpaceLeftOnDevice)
	case errors.Is(err, syscall.EDQUOT):
		return s3err.GetAPIError(s3err.ErrQuotaExceeded)
	}
	return err
}
