package oldrack

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"embed"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"slipway/api"
	"slipway/e2e/programs"
)

//go:embed testdata
var files embed.FS

// Rack is a rack of one machine, whose program was killed. Its state is only in the Raft log, so a server replays it.
type Rack struct {
	programs.Release
	Ended    time.Time
	Node     api.NodeID
	NodeName string
	// HTTP and HTTPS are the ports of its router. Its domain is localhost.
	HTTP, HTTPS int
	// Tokens has the secrets of the tokens, by name.
	Tokens map[string]string
	// GitHost is the address at which its git host listened, as HOST:PORT.
	GitHost string
	Answers Answers
	// Files are those of the data directory of "slipwayd dev", below server, node and machine, and BackupFile. Large ones
	// are left out: the layers of base images, and the data directory and the archive of Postgres.
	Files []Entry `json:"-"`
}

// Entry is a file or a directory.
type Entry struct {
	Path string
	Mode fs.FileMode
	Data []byte
}

// about is the file of an archive that has the other fields of a Rack.
const about = "rack.json"

func archive(version string) string { return "testdata/" + version + ".tar.gz" }

// Of returns the rack of a release.
func Of(version string) (*Rack, error) {
	packed, err := files.ReadFile(archive(version))
	if err != nil {
		return nil, fmt.Errorf("%w; write it with: make long RUN=TestStoreRacks", err)
	}
	return unpack(packed)
}

func unpack(packed []byte) (*Rack, error) {
	plain, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return nil, err
	}
	r := &Rack{}
	for in := tar.NewReader(plain); ; {
		h, err := in.Next()
		if err == io.EOF {
			return r, nil
		}
		if err != nil {
			return nil, err
		}
		data, err := io.ReadAll(in)
		if err != nil {
			return nil, err
		}
		if h.Name != about {
			r.Files = append(r.Files, Entry{h.Name, h.FileInfo().Mode(), data})
		} else if err := json.Unmarshal(data, r); err != nil {
			return nil, err
		}
	}
}

// Write writes what the rack has below a folder into a directory.
func (r *Rack) Write(folder, dir string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	for _, e := range r.Files {
		name, below := strings.CutPrefix(e.Path, folder+"/")
		var err error
		switch {
		case below && e.Mode.IsDir():
			err = os.Mkdir(filepath.Join(dir, name), e.Mode.Perm())
		case below:
			err = os.WriteFile(filepath.Join(dir, name), e.Data, e.Mode.Perm())
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Images returns the references of the images in the rack's registry.
func (r *Rack) Images() (refs []string) {
	for _, e := range r.Files {
		_, name, _ := strings.Cut(e.Path, "/v2/repositories/")
		repository, hash, found := strings.Cut(name, "/_manifests/revisions/sha256/")
		if found && e.Mode.IsDir() {
			refs = append(refs, api.Image{Repository: repository, Digest: "sha256:" + hash}.Ref())
		}
	}
	return refs
}
