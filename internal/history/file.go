package history

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"os"
	"slices"

	"slipway/internal/durable"
)

// A file begins with fileMark and ends with a checksum of all before it. Between them is each series: its labels and
// its chunk, each with its length before it, sorted by labels.
var (
	fileMark   = []byte("slipway metrics 1\n")
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
	errDamaged = errors.New("the file is damaged")
)

func writeFile(path string, all map[string]*series) error {
	out := slices.Clone(fileMark)
	for _, labels := range slices.Sorted(maps.Keys(all)) {
		chunk := all[labels].chunk.Bytes()
		out = binary.AppendUvarint(out, uint64(len(labels)))
		out = append(out, labels...)
		out = binary.AppendUvarint(out, uint64(len(chunk)))
		out = append(out, chunk...)
	}
	return durable.WriteFile(path, binary.BigEndian.AppendUint32(out, crc32.Checksum(out, castagnoli)))
}

// readFile calls see with each series of a file. The chunk is only valid during the call.
func readFile(path string, see func(labels string, chunk []byte) error) error {
	all, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	body, marked := bytes.CutPrefix(all, fileMark)
	if !marked || len(body) < 4 {
		return fmt.Errorf("%s: %w", path, errDamaged)
	}
	body = body[:len(body)-4]
	if crc32.Checksum(all[:len(all)-4], castagnoli) != binary.BigEndian.Uint32(all[len(all)-4:]) {
		return fmt.Errorf("%s: %w", path, errDamaged)
	}
	next := func() (part []byte) {
		n, used := binary.Uvarint(body)
		if used <= 0 || n > uint64(len(body)-used) {
			body, err = nil, fmt.Errorf("%s: %w", path, errDamaged)
			return nil
		}
		part, body = body[used:used+int(n)], body[used+int(n):]
		return part
	}
	for len(body) > 0 {
		labels, chunk := next(), next()
		if err != nil {
			return err
		}
		if err := see(string(labels), chunk); err != nil {
			return err
		}
	}
	return nil
}
