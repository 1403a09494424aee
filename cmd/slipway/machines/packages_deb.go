package machines

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"io"
	"os"
	"strconv"
	"strings"

	"slipway/cmd/slipway/shell"
)

// ReadDeb returns the Debian package for machines that do not exist yet. named is the value of --package, and who names
// the machines in errors.
func ReadDeb(named, who, arch string) ([]byte, error) {
	paths, err := findPackages(named)
	if err != nil {
		return nil, err
	}
	path, err := choosePackage(paths, &facts{host: Host(who), arch: arch, apt: true})
	if err != nil {
		return nil, err
	}
	if _, err := readPackage(path); err != nil {
		return nil, err
	}
	content, err := os.ReadFile(path)
	if err == nil && !bytes.HasPrefix(content, []byte("!<arch>\n")) {
		err = shell.Usage("%s is no Debian package; name slipway_VERSION_%s.deb with --package", path, arch)
	}
	return content, err
}

// readControl returns the file control of a Debian package; "" if it has none that can be read. A package is an archive
// of ar, in which each member has a header of 60 bytes.
func readControl(path string) string {
	file, err := os.Open(path)
	if err != nil {
		return ""
	}
	defer file.Close()
	var header [60]byte
	for at := int64(len("!<arch>\n")); ; {
		if _, err := file.ReadAt(header[:], at); err != nil {
			return ""
		}
		size, err := strconv.ParseUint(strings.TrimSpace(string(header[48:58])), 10, 32)
		if err != nil {
			return ""
		}
		at += int64(len(header))
		if bytes.HasPrefix(header[:], []byte("control.tar.gz")) {
			return controlIn(io.NewSectionReader(file, at, int64(size)))
		}
		at += int64(size + size%2)
	}
}

func controlIn(packed io.Reader) string {
	unpacked, err := gzip.NewReader(packed)
	if err != nil {
		return ""
	}
	files := tar.NewReader(io.LimitReader(unpacked, 1<<20))
	for h, err := files.Next(); err == nil; h, err = files.Next() {
		if h.Name == "./control" {
			text, _ := io.ReadAll(files) // apt refuses a part
			return string(text)
		}
	}
	return ""
}
