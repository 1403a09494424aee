// Package buildtest tests agent/build together with server/blobs/registry. The builds are real, and need root, a kernel
// with overlayfs, runc and nft. The package contains only tests.
package buildtest
