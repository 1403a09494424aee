package main

import (
	"archive/tar"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/klauspost/compress/zstd"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"

	"slipway/api"
	"slipway/api/client"
	"slipway/api/machine"
	"slipway/api/pb"
	"slipway/cmd/slipway/shell"
	"slipway/e2e/need"
	"slipway/source"
)

// editedApp is an app with enough files for several frames. All files have the same time.
type editedApp struct {
	*cli
	path   string
	random *rand.Rand
}

func newEditedApp(t *testing.T) *editedApp {
	c := newCLI(t)
	a := &editedApp{cli: c, path: c.app("hello", "web"), random: rand.New(rand.NewPCG(1, 2))}
	for i := range 1500 {
		a.put(a.file(i), 100)
	}
	a.put(filepath.Join(a.path, "large"), 3<<19)
	c.must("apps", "create", "hello")
	c.must("build", a.path, "-a", "hello")
	return a
}

func (a *editedApp) file(i int) string {
	return filepath.Join(a.path, fmt.Sprint(i/100), fmt.Sprint(i))
}

func (a *editedApp) put(file string, size int) {
	content, when := make([]byte, size), time.Unix(1e9, 0)
	for i := range content {
		content[i] = byte(a.random.Uint32())
	}
	err := errors.Join(os.RemoveAll(file), os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, content, 0o644),
		os.Chtimes(file, when, when))
	if err != nil {
		a.t.Fatal(err)
	}
}

// edit makes one of the changes that a source can have.
func (a *editedApp) edit(kind int) {
	file := a.file(a.random.IntN(1500))
	a.put(file, 100) // the same size and time
	var err error
	switch kind % 6 {
	case 1:
		err = os.Remove(file)
	case 2:
		err = os.Chmod(file, 0o755)
	case 3:
		err = errors.Join(os.Remove(file), os.Symlink("../large", file))
	case 4:
		a.put(file, 200<<10)
	case 5:
		err = os.RemoveAll(filepath.Dir(file))
	}
	if err != nil {
		a.t.Fatal(err)
	}
}

// send uploads the source, checks that the rack has exactly its files, and returns its digest and what the CLI said.
func (a *editedApp) send(conn grpc.ClientConnInterface, app api.AppName) (digest, said string) {
	a.t.Helper()
	var out strings.Builder
	m, err := source.ReadManifest(a.path, "")
	if err == nil {
		digest, err = source.Send(a.t.Context(), shell.New(nil, &out, &out, a.env), client.New(conn), app, a.path, m, nil)
	}
	if err != nil {
		a.t.Fatal(err, out.String())
	}
	if diff := cmp.Diff(a.onDisk(), a.stored(digest)); diff != "" {
		a.t.Fatal(diff)
	}
	return digest, out.String()
}

func (a *editedApp) onDisk() map[string]string {
	all := map[string]string{}
	err := filepath.Walk(a.path, func(file string, info fs.FileInfo, err error) error {
		var content []byte
		target := ""
		switch {
		case err != nil || file == a.path:
			return err
		case info.Mode().IsRegular():
			content, err = os.ReadFile(file)
		case !info.IsDir():
			target, err = os.Readlink(file)
		}
		all[file] = fmt.Sprintf("%s %s %x", info.Mode(), target, sha256.Sum256(content))
		return err
	})
	if err != nil {
		a.t.Fatal(err)
	}
	return all
}

func (a *editedApp) blob(digest string) string {
	return filepath.Join(a.testRack.dir, "objects/blobs/sha256", strings.TrimPrefix(digest, "sha256:"))
}

func (a *editedApp) stored(digest string) map[string]string {
	archive, err := os.Open(a.blob(digest))
	if err != nil {
		a.t.Fatal(err)
	}
	defer archive.Close()
	z, err := zstd.NewReader(archive)
	if err != nil {
		a.t.Fatal(err)
	}
	defer z.Close()
	all := map[string]string{}
	for in := tar.NewReader(z); ; {
		h, err := in.Next()
		if errors.Is(err, io.EOF) {
			return all
		}
		content, unread := io.ReadAll(in)
		if err := errors.Join(err, unread); err != nil {
			a.t.Fatal(err)
		}
		all[filepath.Join(a.path, h.Name)] = fmt.Sprintf("%s %s %x", h.FileInfo().Mode(), h.Linkname, sha256.Sum256(content))
	}
}

// connect returns a connection to the rack, which shows each message of an upload to see before it is sent.
func (a *editedApp) connect(see func(*pb.UploadSourceRequest)) *grpc.ClientConn {
	trust, err := machine.NewTrust(a.ca.PEM())
	if err != nil {
		a.t.Fatal(err)
	}
	login := func(ctx context.Context) context.Context {
		return metadata.AppendToOutgoingContext(ctx, "authorization", "Bearer "+a.tokens["admin"])
	}
	conn, err := grpc.NewClient(a.addr, grpc.WithTransportCredentials(credentials.NewTLS(trust.Client())),
		grpc.WithUnaryInterceptor(func(
			ctx context.Context, method string, req, reply any, cc *grpc.ClientConn, call grpc.UnaryInvoker, o ...grpc.CallOption,
		) error {
			return call(login(ctx), method, req, reply, cc, o...)
		}),
		grpc.WithStreamInterceptor(func(
			ctx context.Context, d *grpc.StreamDesc, cc *grpc.ClientConn, method string, open grpc.Streamer, o ...grpc.CallOption,
		) (grpc.ClientStream, error) {
			s, err := open(login(ctx), d, cc, method, o...)
			return watchedUpload{s, see}, err
		}))
	if err != nil {
		a.t.Fatal(err)
	}
	a.t.Cleanup(func() { conn.Close() })
	return conn
}

type watchedUpload struct {
	grpc.ClientStream
	see func(*pb.UploadSourceRequest)
}

func (w watchedUpload) SendMsg(m any) error {
	w.see(m.(*pb.UploadSourceRequest))
	return w.ClientStream.SendMsg(m)
}

var rackHad = regexp.MustCompile(`Uploading source\.\.\. OK, the rack had \d+% of it`)

// TestUploadOfChangesIsTheWholeSource: after seeded edits, little is sent, and the rack has exactly the files.
func TestUploadOfChangesIsTheWholeSource(t *testing.T) {
	need.Time(t)
	a, sent := newEditedApp(t), 0
	conn := a.connect(func(m *pb.UploadSourceRequest) { sent += len(m.GetChunk()) })
	for i := range 6 {
		a.edit(i)
		sent = 0
		if _, said := a.send(conn, "hello"); !rackHad.MatchString(said) || sent > 500<<10 {
			t.Errorf("edit %d: %d bytes were sent:\n%s", i, sent, said)
		}
		a.must("build", a.path, "-a", "hello")
	}
}

// TestUploadOfChangesFallsBack: whatever is wrong with the earlier source, the rack gets the new one.
func TestUploadOfChangesFallsBack(t *testing.T) {
	need.Time(t)
	a := newEditedApp(t)
	for what, harm := range map[string]func(m *pb.UploadSourceRequest){
		"no base is named":        func(m *pb.UploadSourceRequest) { m.Base = "" },
		"a place before the base": func(m *pb.UploadSourceRequest) { m.BaseOffset = -1 },
		"a size below zero":       func(m *pb.UploadSourceRequest) { m.BaseSize = -m.BaseSize },
		"the base goes":           func(m *pb.UploadSourceRequest) { a.withBase(m, os.Remove) },
		"the base is cut": func(m *pb.UploadSourceRequest) {
			a.withBase(m, func(file string) error { return os.Truncate(file, 1000) })
		},
		"the base is overwritten": func(m *pb.UploadSourceRequest) {
			a.withBase(m, func(file string) error { return os.WriteFile(file, make([]byte, 4<<20), 0o600) })
		},
	} {
		a.edit(0)
		if _, said := a.send(a.connect(harm), "hello"); rackHad.MatchString(said) {
			t.Errorf("%s: %s", what, said)
		}
		a.must("build", a.path, "-a", "hello")
	}
}

func (a *editedApp) withBase(m *pb.UploadSourceRequest, do func(file string) error) {
	if m.GetBase() == "" {
		return
	}
	if err := do(a.blob(m.GetBase())); err != nil {
		a.t.Error(err)
	}
}

// TestUploadGetsNothingOfAnotherApp: the source of one app is neither offered as the base of another, nor accepted.
func TestUploadGetsNothingOfAnotherApp(t *testing.T) {
	a := newEditedApp(t)
	conn := a.connect(func(*pb.UploadSourceRequest) {})
	theirs, _ := a.send(conn, "hello")
	a.must("apps", "create", "other")
	a.edit(0)
	if _, said := a.send(conn, "other"); rackHad.MatchString(said) {
		t.Error(said)
	}
	for app, want := range map[string]api.Code{"hello": "", "other": api.CodeNotFound} {
		stream, err := pb.NewControlClient(conn).UploadSource(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		_ = stream.Send(&pb.UploadSourceRequest{App: app, Base: theirs, BaseSize: 100}) // the answer tells
		if _, err := stream.CloseAndRecv(); api.CodeOf(pb.FromError(err)) != want {
			t.Errorf("%s: %v, want the code %q", app, err, want)
		}
	}
}
