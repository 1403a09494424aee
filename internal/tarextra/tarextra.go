// Package tarextra applies the tar options of `cp --tar-extra` to an archive, for the CLI and for the Convox API.
package tarextra

import (
	"archive/tar"
	"errors"
	"io"
	"strconv"
	"strings"

	"slipway/api"
)

// Parse parses the options of tar that Convox accepts. The result changes an entry, and returns false if it
// must not be unpacked. It is nil if the options change nothing: files always get the owner of the process, whatever
// the archive says.
func Parse(text string) (func(h *tar.Header) bool, error) {
	strip, mask := 0, int64(0)
	for option := range strings.SplitSeq(text, ",") {
		value, isStrip := strings.CutPrefix(option, "--strip-components=")
		n, err := strconv.Atoi(value)
		switch {
		case isStrip && err == nil && n >= 0:
			strip = n
		case option == "--no-same-permissions":
			mask = 0o022
		case option != "" && option != "--no-same-owner":
			return nil, api.Errorf(api.CodeInvalid,
				"parameter tar-extra: %.100q is none of --strip-components=N, --no-same-permissions and --no-same-owner", option)
		}
	}
	if strip == 0 && mask == 0 {
		return nil, nil
	}
	return func(h *tar.Header) bool {
		parts := strings.Split(strings.Trim(h.Name, "/"), "/")
		if len(parts) <= strip {
			return false
		}
		h.Name, h.Mode = strings.Join(parts[strip:], "/"), h.Mode&^mask
		return true
	}, nil
}

// Rewrite copies a tar and changes its entries. It omits those for which change returns false.
func Rewrite(to io.Writer, from io.Reader, change func(h *tar.Header) bool) error {
	in, out := tar.NewReader(from), tar.NewWriter(to)
	for {
		h, err := in.Next()
		if errors.Is(err, io.EOF) {
			return out.Close()
		}
		if err != nil {
			return api.Errorf(api.CodeInvalid, "the archive cannot be unpacked: %w", err)
		}
		if !change(h) {
			continue
		}
		h.PAXRecords, h.Format = nil, tar.FormatUnknown // the old records may contain the old name
		if err := out.WriteHeader(h); err != nil {
			return api.Errorf(api.CodeInvalid, "the archive cannot be unpacked: %.100s: %w", h.Name, err)
		}
		if _, err := io.Copy(out, in); err != nil {
			return api.Errorf(api.CodeInvalid, "the archive cannot be unpacked: %.100s: %w", h.Name, err)
		}
	}
}
