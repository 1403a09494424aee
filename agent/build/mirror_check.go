package build

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"path"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/opencontainers/go-digest"
)

// documentMax is more than the size of any real manifest or configuration, in bytes.
const documentMax = 8 << 20

var (
	// errWrongContent means that a registry has sent something other than what its manifest describes.
	errWrongContent = errors.New("wrong content")
	// errDownloadCut means that the connection to a registry broke in the middle of a blob.
	errDownloadCut = errors.New("the download was interrupted")
)

// checkedAnswers limits each answer of a foreign registry by what was asked for, wherever redirects lead. A blob must
// have the size and the digest that its manifest names. Everything else is read into memory, and is limited to
// documentMax. The registry client verifies blobs too, but its errors can only be told apart by their text.
type checkedAnswers struct {
	next  http.RoundTripper
	blobs map[digest.Digest]int64 // their sizes
}

// expect notes the blobs of some images. No request may be running.
func (c *checkedAnswers) expect(images []v1.Image) error {
	c.blobs = map[digest.Digest]int64{}
	for _, image := range images {
		m, err := image.Manifest()
		if err != nil {
			return err
		}
		for _, blob := range append([]v1.Descriptor{m.Config}, m.Layers...) {
			sum, err := digest.Parse(blob.Digest.String())
			if err != nil || blob.Size < 0 {
				return fmt.Errorf("%w: the manifest names a blob %q of %d bytes", errWrongContent, blob.Digest, blob.Size)
			}
			c.blobs[sum] = blob.Size
		}
	}
	return nil
}

// RoundTrip implements http.RoundTripper.
func (c *checkedAnswers) RoundTrip(req *http.Request) (*http.Response, error) {
	resp, err := c.next.RoundTrip(req)
	if err != nil {
		return nil, err
	}
	sum := requestedBlob(req)
	size, expected := c.blobs[sum]
	switch {
	case !expected || resp.StatusCode != http.StatusOK:
		resp.Body = http.MaxBytesReader(nil, resp.Body, documentMax)
	case resp.ContentLength >= 0 && resp.ContentLength != size:
		resp.Body.Close()
		return nil, fmt.Errorf("%w: blob %s has %d bytes instead of %d", errWrongContent, sum, resp.ContentLength, size)
	default:
		resp.Body = &checkedBlob{ReadCloser: resp.Body, sum: sum, verifier: sum.Verifier(), left: size}
	}
	return resp, nil
}

// requestedBlob returns the blob that a request asked for before it was redirected; "" if it is no download of a blob.
func requestedBlob(req *http.Request) digest.Digest {
	for req.Response != nil {
		req = req.Response.Request
	}
	dir, last := path.Split(req.URL.Path)
	if req.Method != http.MethodGet || path.Base(dir) != "blobs" {
		return ""
	}
	return digest.Digest(last)
}

// checkedBlob is the body of a blob. It fails instead of delivering the end of wrong content.
type checkedBlob struct {
	io.ReadCloser
	sum      digest.Digest
	verifier digest.Verifier
	left     int64 // bytes
}

// Read implements io.Reader.
func (b *checkedBlob) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	b.left -= int64(n)
	_, _ = b.verifier.Write(p[:n]) // never fails
	switch {
	case err != nil && !errors.Is(err, io.EOF):
		return n, fmt.Errorf("blob %s: %w: %w", b.sum, errDownloadCut, err)
	case err == nil && b.left > 0:
		return n, nil
	case b.left != 0 || !b.verifier.Verified():
		return 0, fmt.Errorf("%w: blob %s does not match its size or its digest", errWrongContent, b.sum)
	}
	return n, err
}
