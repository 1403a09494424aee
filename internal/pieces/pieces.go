// Package pieces cuts an archive into pieces, so that only those need to be sent that the receiver does not have.
//
// A piece ends where a frame of zstd seems to begin. So if an archive has many frames, and a change of its content
// changes few of them, most pieces stay the same. Any bytes can be cut: the pieces always add up to the whole. CLIs and
// servers of different releases only find common pieces if they cut in the same way.
package pieces

import (
	"bufio"
	"bytes"
	"io"
)

const (
	sizeMin = 1 << 10 // bytes, but for the last piece
	sizeMax = 1 << 20

	frameStart = "\x28\xb5\x2f\xfd"
	// lookMax is how many bytes decide where a piece ends.
	lookMax = sizeMax + len(frameStart)
)

// Each calls see with each piece of r, until it returns false. A piece is valid during the call only. After an error of
// r, the pieces are not the whole.
func Each(r io.Reader, see func(piece []byte) bool) error {
	s := bufio.NewScanner(r)
	s.Buffer(nil, 2*lookMax)
	s.Split(cut)
	for s.Scan() && see(s.Bytes()) {
	}
	return s.Err()
}

// cut is a bufio.SplitFunc. Its result does not depend on how much has been read.
func cut(data []byte, atEnd bool) (int, []byte, error) {
	n := -1
	if len(data) > sizeMin {
		n = bytes.Index(data[sizeMin:min(len(data), lookMax)], []byte(frameStart))
	}
	switch {
	case n >= 0:
		n += sizeMin
	case len(data) >= lookMax || atEnd && len(data) > 0:
		n = min(len(data), sizeMax)
	default:
		return 0, nil, nil
	}
	return n, data[:n], nil
}
