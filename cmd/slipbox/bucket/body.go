package bucket

import (
	"errors"
	"io"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/versity/versitygw/s3api/utils"
	"github.com/versity/versitygw/s3err"
)

// whole returns a body that fails if it ends before its length. The library would store that part as the object.
func whole(body io.Reader, length *int64) io.Reader {
	if _, form := body.(utils.MpFileReader); form || body == nil { // a form ends with a mark, and is longer than its file
		return body
	}
	guarded := &counted{body, aws.ToInt64(length)}
	if sums, has := body.(checksums); has {
		return struct {
			*counted
			checksums
		}{guarded, sums}
	}
	return guarded
}

// checksums is where the library looks for the checksum that follows a body.
type checksums interface {
	Algorithm() string
	Checksum() string
}

// counted is a body with the number of bytes that are still to come.
type counted struct {
	io.Reader
	left int64
}

func (c *counted) Read(p []byte) (int, error) {
	n, err := c.Reader.Read(p)
	if c.left -= int64(n); c.left > 0 && errors.Is(err, io.EOF) {
		err = s3err.GetAPIError(s3err.ErrIncompleteBody)
	}
	return n, err
}
