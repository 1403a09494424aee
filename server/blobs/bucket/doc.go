// Package bucket is the client of the rack's bucket, at any service with the S3 protocol. It knows nothing of what the
// files mean: backups, vault and recovery each have their folder.
package bucket
