// Package textfile reads files with a size limit, and turns the encodings that editors write into UTF-8.
package textfile

import (
	"errors"
	"fmt"
	"io"
	"os"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"slipway/api"
)

// ErrTooLarge is in the error for a file that is over its limit.
var ErrTooLarge = errors.New("is larger than")

// ReadAll reads an open file to its end. It gives up at a limit, because a device or a pipe may have no end.
func ReadAll(f *os.File, limit api.Bytes) ([]byte, error) {
	content, err := io.ReadAll(io.LimitReader(f, int64(limit)+1))
	if err == nil && api.Bytes(len(content)) > limit {
		return nil, fmt.Errorf("%s %w %s", f.Name(), ErrTooLarge, limit)
	}
	return content, err
}

// Read is os.ReadFile with a limit.
func Read(name string, limit api.Bytes) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return ReadAll(f, limit)
}

// Decode returns a text as UTF-8 without a byte order mark. PowerShell writes UTF-16, and Notepad may add the mark.
// Content without a mark is returned unchanged, even if it is not valid UTF-8.
func Decode[T string | []byte](content T) T {
	text, _, _ := transform.Bytes(decoder(), []byte(content)) // it never fails: invalid UTF-16 becomes U+FFFD
	return T(text)
}

// NewReader is Decode for a stream.
func NewReader(content io.Reader) io.Reader { return transform.NewReader(content, decoder()) }

func decoder() transform.Transformer { return unicode.BOMOverride(transform.Nop) }
