package volumes

import (
	"archive/tar"
	"context"
	"io"
	"strings"
	"time"

	"slipway/api"
	"slipway/internal/filetree"
)

// WriteTar writes the files of a backup as a tar archive, with one directory for each volume. Holes become zeros.
// Sockets and devices are left out, because they hold no data.
func WriteTar(ctx context.Context, vault Vault, record api.VolumeID, backup api.BackupID, w io.Writer) error {
	s := shelf{vault, record}
	d, err := s.read(ctx, backup)
	if err != nil {
		return err
	}
	archive, packs := tar.NewWriter(w), &packReader{shelf: s}
	defer packs.close()
	var codec filetree.Codec
	err = s.entries(ctx, d, "", func(e *filetree.Entry) error {
		header := tarHeader(e)
		if header == nil {
			return nil
		}
		if err := archive.WriteHeader(header); err != nil || !e.HasContents() {
			return err
		}
		return writeContents(ctx, archive, e, packs, &codec)
	})
	if err != nil {
		return err // without the end marker, so that the archive does not look complete
	}
	return archive.Close()
}

// tarHeader returns nil for an entry that is left out.
func tarHeader(e *filetree.Entry) *tar.Header {
	h := &tar.Header{
		Name: e.Path, Mode: int64(e.Mode &^ filetree.TypeMask), Uid: int(e.UID), Gid: int(e.GID),
		ModTime: time.Unix(e.Seconds, e.Nanos), Format: tar.FormatPAX, PAXRecords: map[string]string{},
	}
	switch {
	case e.Is(filetree.Directory):
		h.Typeflag, h.Name = tar.TypeDir, e.Path+"/"
	case !e.Is(filetree.Regular) && !e.Is(filetree.Symlink) && !e.Is(filetree.Pipe):
		return nil
	case e.First != "":
		h.Typeflag, h.Linkname = tar.TypeLink, e.First
	case e.Is(filetree.Symlink):
		h.Typeflag, h.Linkname = tar.TypeSymlink, e.Target
	case e.Is(filetree.Pipe):
		h.Typeflag = tar.TypeFifo
	default:
		h.Typeflag, h.Size = tar.TypeReg, e.Size
	}
	for _, x := range e.Xattrs {
		h.PAXRecords["SCHILY.xattr."+xattrEscapes.Replace(x.Name)] = x.Value
	}
	return h
}

// xattrEscapes are those of GNU tar. The key of a PAX record cannot contain "=".
var xattrEscapes = strings.NewReplacer("%", "%25", "=", "%3D")

// writeContents writes the chunks of a file after checking their hashes, and zeros around them.
func writeContents(
	ctx context.Context, w io.Writer, e *filetree.Entry, packs *packReader, codec *filetree.Codec,
) error {
	var at int64
	for _, c := range e.Chunks {
		data, err := packs.read(ctx, c)
		if err == nil {
			data, err = codec.Expand(data, c.Hash)
		}
		if err == nil {
			_, err = io.CopyN(w, zeros{}, c.Offset-at)
		}
		if err == nil {
			_, err = w.Write(data)
		}
		if err != nil {
			return err
		}
		at = c.Offset + int64(len(data))
	}
	_, err := io.CopyN(w, zeros{}, e.Size-at)
	return err
}

// zeros is an endless stream of zero bytes.
type zeros struct{}

// Read implements io.Reader.
func (zeros) Read(p []byte) (int, error) {
	clear(p)
	return len(p), nil
}
