package console

import (
	"archive/tar"
	"archive/zip"
	"bufio"
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"errors"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"slipway/api"
	"slipway/api/pb"
	"slipway/source/uploads"
)

// tarOf returns a .tar.gz. An entry is "NAME", or "NAME -> TARGET" for a link.
func tarOf(entries ...string) file {
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	w := tar.NewWriter(z)
	for _, e := range entries {
		h := tar.Header{Mode: 0o644}
		if h.Name, h.Linkname, _ = strings.Cut(e, " -> "); h.Linkname != "" {
			h.Typeflag = tar.TypeSymlink
		}
		_ = w.WriteHeader(&h) // into memory
	}
	w.Close()
	z.Close()
	return file{"archive", "shop.tar.gz", b.String()}
}

func zipOf(name, content string) file {
	var b bytes.Buffer
	z := zip.NewWriter(&b)
	w, _ := z.Create(name) // into memory
	_, _ = w.Write([]byte(content))
	z.Close()
	return file{"archive", "shop.zip", b.String()}
}

// Deploy records a request with its whole archive, as if it were one message.
func (f *fakeRack) Deploy(stream grpc.ClientStreamingServer[pb.DeployRequest, pb.Document]) error {
	whole := &pb.DeployRequest{}
	for {
		part, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return err
		}
		part.Chunk = append(whole.Chunk, part.GetChunk()...)
		proto.Merge(whole, part)
	}
	_, err := f.record(stream.Context(), whole, &grpc.UnaryServerInfo{FullMethod: "Deploy"},
		func(context.Context, any) (any, error) { return nil, nil })
	if err != nil {
		return err
	}
	return stream.SendAndClose(pb.Doc(api.DeployStarted{Build: "B16"}))
}

// sourceOf returns the named file of a request, and the files that the rack would unpack. * marks executable ones.
func sourceOf(t *testing.T, r *pb.DeployRequest) string {
	var dir uploads.Dir
	defer func() { _ = dir.Remove() }()
	if err := cmp.Or(dir.Create(t.TempDir()), dir.Unpack("", bufio.NewReader(bytes.NewReader(r.GetChunk())))); err != nil {
		t.Fatal(err)
	}
	text, err := dir.Finish(r.GetFile(), "")
	text += ":"
	err = cmp.Or(err, fs.WalkDir(os.DirFS(dir.Path()), ".", func(name string, d fs.DirEntry, err error) error {
		if info, _ := d.Info(); !d.IsDir() {
			text += " " + name + map[bool]string{true: "*"}[info.Mode()&0o100 != 0]
		}
		return err
	}))
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func TestUploadsAreUnpackedInsideTheirDirectory(t *testing.T) {
	u, f := newUser(t)
	outside, got := t.TempDir(), ""
	if err := os.WriteFile(filepath.Join(outside, "key"), []byte("x"), 0o600); err != nil {
		t.Fatal(err)
	}
	cut := tarOf("a", "b")
	cut.content = cut.content[:len(cut.content)-6]
	for _, c := range []struct {
		files        []file
		has, refusal string
	}{
		{files: []file{{"folder", "shop/run.sh", "#!/bin/sh"}, {"folder", "shop/a/b", ""}, {"folder", "shop/.git/config", ""}},
			has: ": a/b run.sh*"},
		{files: []file{zipOf(`shop\bin\run`, "\x7fELF")}, has: ": bin/run*"},
		{files: []file{{"archive", "compose.prod.yaml", "services:"}}, has: "compose.prod.yaml: compose.prod.yaml"},
		{files: []file{tarOf("./a", "in -> a", "out -> "+outside+"/key", "up -> ..", "self -> .", "far -> self/..")},
			has: ": a in* self*"},
		{files: []file{{"folder", "shop/app/a", ""}}, has: ": app/a"},
		{files: []file{tarOf("shop/a", "shop/b -> ../shop/a")}, has: ": a"},
		{files: []file{tarOf("../a")}, refusal: "is outside its directory"},
		{files: []file{tarOf(outside + "/a")}, refusal: "is outside its directory"},
		{files: []file{{"folder", "shop/../../a", ""}}, refusal: "is outside its directory"},
		{files: []file{tarOf("out -> "+outside, "out/a")}, refusal: "out/a"},
		{files: []file{tarOf("l -> d/a/a", "l/x/y")}, refusal: "passes through the link"},
		{files: []file{tarOf("l -> d/a/a", "l/")}, refusal: "passes through the link"},
		{files: []file{tarOf(strings.Repeat("a/", 2047) + "bc")}, refusal: "is longer than 4,095 bytes"},
		{files: []file{tarOf("a", "a")}, refusal: "file exists"},
		{files: []file{cut}, refusal: "unexpected EOF"},
		{files: []file{{"archive", "shop.rar", "Rar!"}}, refusal: "is no .zip"},
		{files: []file{{"folder", "shop/a", ""}, tarOf("b")}, refusal: "choose only one"},
	} {
		got = ""
		w := u.post("new/upload", filled(u.get("new/upload"), url.Values{"name": {"shop"}}), c.files...)
		if c.refusal != "" {
			answers(t, w, http.StatusBadRequest, c.refusal, `value="shop"`, "!"+u.c.cfg.Uploads)
			calls(t, f)
		} else {
			got = sourceOf(t, calls(t, f, "CreateApp", "Deploy")[1].request.(*pb.DeployRequest))
		}
		if got != c.has {
			t.Errorf("the source has %q, want %q", got, c.has)
		}
	}
	for dir, want := range map[string]int{outside: 1, u.c.cfg.Uploads: 0} {
		if left, err := os.ReadDir(dir); err != nil || len(left) != want {
			t.Errorf("%s has %v: %v", dir, left, err)
		}
	}
	answers(t, u.post("new/upload", filled(u.get("new/upload"), url.Values{"name": {"shop"}, "file": {outside + "/key"}}), tarOf("a")),
		http.StatusBadRequest, "is not in the source")
}

// TestARefusedSourceLeavesNoApp: the same form can then be sent again.
func TestARefusedSourceLeavesNoApp(t *testing.T) {
	u, f := newUser(t)
	f.refusals = map[string]error{"Deploy": api.Errorf(api.CodeInvalid, "required env: KEY")}
	w := u.post("new/compose", filled(u.get("new/compose"), url.Values{"name": {"shop"}, "compose": {"services:"}, "variables": {"A=1"}}))
	answers(t, w, http.StatusBadRequest, "env: KEY", "A=1</textarea>", `action="/console/new/compose"`)
	calls(t, f, "CreateApp", "SetEnv", "Deploy", "DeleteApp")
}

func TestOtherFilesAreAnotherForm(t *testing.T) {
	u, f := newUser(t)
	f.refusals = map[string]error{"Deploy": api.Errorf(api.CodeUnavailable, "no answer")}
	fields := filled(u.get("apps/shop/deploy"), nil)
	send := func(files ...file) []string {
		answers(t, u.post("apps/shop/deploy", fields, files...), http.StatusServiceUnavailable)
		return requestIDs(calls(t, f, "Deploy"))
	}
	a, b := file{"folder", "shop/a", "1"}, file{"folder", "shop/b", "2"}
	first := send(a, b)
	if !slices.Equal(first, send(b, a)) {
		t.Error("the same files make another build")
	}
	for _, other := range []file{{"folder", "shop/b", "3"}, {"folder", "shop/c", "2"}} {
		if slices.Equal(first, send(a, other)) {
			t.Errorf("with %v, the rack would answer with the first build", other)
		}
	}
}
