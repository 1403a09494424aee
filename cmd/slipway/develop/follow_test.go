package develop

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"slipway/agent/exec"
	"slipway/api"
	"slipway/api/pb"
	"slipway/api/tree"
	"slipway/runtime"
	"slipway/source"
	"slipway/source/recipe"
)

// agent serves the files of one process, which has the files of this machine.
type agent struct{ fail error }

func (agent) Exec(context.Context, api.ProcessID, runtime.ExecSpec) (int, error) {
	return 0, errors.New("not here")
}
func (agent) Attach(context.Context, api.ProcessID, runtime.Streams) error {
	return errors.New("not here")
}
func (agent) Image(context.Context, string) (runtime.ImageInfo, error) {
	return runtime.ImageInfo{}, errors.New("not here")
}
func (agent) Inspect(context.Context, api.ProcessID) (runtime.Container, error) {
	return runtime.Container{State: runtime.ContainerRunning, Pid: os.Getpid()}, nil
}

// stream is the client's end of a session with the agent.
type stream struct {
	in  io.Reader
	out io.Writer
}

func (s *stream) Send(f *pb.Frame) error {
	_, err := s.out.Write(f.GetStdout())
	return err
}

func (s *stream) Recv() (*pb.Frame, error) {
	if s.in == nil {
		return nil, io.EOF
	}
	buf := make([]byte, 32<<10)
	n, err := s.in.Read(buf)
	if errors.Is(err, io.EOF) {
		s.in = nil
		return &pb.Frame{Kind: &pb.Frame_StdinClose{StdinClose: true}}, nil
	}
	return &pb.Frame{Kind: &pb.Frame_Stdin{Stdin: buf[:n]}}, err
}

func (a agent) Sync(ctx context.Context, _ api.AppName, _ api.ProcessID, archive io.Reader) error {
	if a.fail != nil {
		return a.fail
	}
	return exec.Serve(ctx, a, &pb.Open{Kind: "sync"}, &stream{archive, io.Discard})
}

func (a agent) Compare(ctx context.Context, _ api.AppName, _ api.ProcessID, want []tree.Entry) (there []tree.Entry, err error) {
	var list, answer bytes.Buffer
	for _, e := range want {
		if err := json.NewEncoder(&list).Encode(e); err != nil {
			return nil, err
		}
	}
	if err := exec.Serve(ctx, a, &pb.Open{Kind: "compare"}, &stream{&list, &answer}); err != nil {
		return nil, err
	}
	for in := json.NewDecoder(&answer); in.More(); {
		var e tree.Entry
		if err := in.Decode(&e); err != nil {
			return nil, err
		}
		there = append(there, e)
	}
	return there, nil
}

// contents returns what is in a directory: the mode and the content of each file.
func contents(t *testing.T, dir string) map[string]string {
	t.Helper()
	out := map[string]string{}
	err := filepath.WalkDir(dir, func(name string, d fs.DirEntry, err error) error {
		if err != nil || name == dir {
			return err
		}
		info, err := d.Info()
		if err != nil {
			return err
		}
		text := info.Mode().String()
		switch {
		case info.Mode().IsRegular():
			b, err := os.ReadFile(name)
			if err != nil {
				return err
			}
			text += " " + string(b)
		case !d.IsDir():
			to, err := os.Readlink(name)
			if err != nil {
				return err
			}
			text += " " + to
		}
		out[strings.TrimPrefix(name, dir)] = text
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// edit does one thing that a developer or a tool may do. What is not possible does nothing.
func edit(r *rand.Rand, dir string) {
	one := func(from ...string) string { return from[r.IntN(len(from))] }
	path := func() string {
		name := dir
		for range 1 + r.IntN(3) {
			name = filepath.Join(name, one("a", "b", "c", "d e"))
		}
		return name
	}
	name := path()
	switch one("write", "write", "write", "replace", "mkdir", "remove", "rename", "chmod", "link") {
	case "write":
		_ = os.MkdirAll(filepath.Dir(name), 0o755)
		_ = os.WriteFile(name, []byte(fmt.Sprint(r.IntN(100))), 0o644)
	case "replace":
		new := filepath.Join(dir, "4913")
		_ = os.WriteFile(new, []byte("replaced"), 0o600)
		_ = os.Rename(new, name)
		_ = os.Remove(new)
	case "mkdir":
		_ = os.MkdirAll(name, 0o755)
	case "remove":
		_ = os.RemoveAll(name)
	case "rename":
		_ = os.Rename(name, path())
	case "chmod":
		if info, err := os.Lstat(name); err == nil && info.Mode().IsRegular() {
			_ = os.Chmod(name, []fs.FileMode{0o644, 0o755, 0o600}[r.IntN(3)])
		}
	case "link":
		_ = os.Symlink(one("a", "b/c"), name)
	}
}

// pair is the directory of a developer, and that of a process that follows it.
type pair struct {
	dir, process string
	files        *localFiles
	follower     *follower
}

// newPair returns empty directories. The caller removes base.
func newPair(t testing.TB) (p *pair, base string) {
	must := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	base, err := os.MkdirTemp("", "slwfollow")
	must(err)
	p = &pair{dir: filepath.Join(base, "app"), process: filepath.Join(base, "process")}
	must(errors.Join(os.Mkdir(p.dir, 0o755), os.Mkdir(p.process, 0o755)))
	sources, err := source.OpenFiles(p.dir, source.ManifestFile{Name: "slipway.yml"})
	must(err)
	r, err := recipe.Read([]byte("FROM scratch\nCOPY . "+p.process+"\n"), "", nil)
	must(err)
	p.files, err = watchFiles(sources.Dir(), sources)
	must(err)
	i := &image{context: ".", dockerfile: "Dockerfile", recipe: r, ignored: func(string) bool { return false }}
	p.follower = &follower{remote: agent{}, dir: sources.Dir(), image: i}
	return p, base
}

// diff returns how the process differs from the developer.
func (p *pair) diff(t *testing.T) string { return cmp.Diff(contents(t, p.dir), contents(t, p.process)) }

// TestEditsInBurstsEndEqual: whatever happens to the files of a developer, the process has the same files afterwards.
func TestEditsInBurstsEndEqual(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		p, base := newPair(t)
		defer os.RemoveAll(base)
		defer p.files.Close()
		r := rand.New(rand.NewPCG(rapid.Uint64().Draw(rt, "seed"), 0))
		for range 3 {
			for range 1 + r.IntN(40) {
				edit(r, p.dir)
			}
			changes, err := p.files.scanAll()
			if err == nil {
				_, err = p.follower.send(t.Context(), p.follower.image.wanted(changes))
			}
			if diff := p.diff(t); err != nil || diff != "" {
				rt.Fatalf("%v; changes %+v\n%s", err, changes, diff)
			}
		}
	})
}

// TestEventsSayWhereToLook: a thousand edits in bursts arrive because of their events alone, without a comparison of
// everything.
func TestEventsSayWhereToLook(t *testing.T) {
	p, base := newPair(t)
	defer os.RemoveAll(base)
	defer p.files.Close()
	batches := make(chan batch)
	go p.files.batches(t.Context(), batches)
	r := rand.New(rand.NewPCG(1, 2))
	for range 20 {
		for range 50 {
			edit(r, p.dir)
		}
		for p.diff(t) != "" {
			select {
			case b := <-batches:
				changes, err := p.files.Look(b)
				if err == nil {
					_, err = p.follower.send(t.Context(), p.follower.image.wanted(changes))
				}
				if err != nil {
					t.Fatal(err)
				}
			case <-time.After(20 * time.Second):
				t.Fatalf("no events for:\n%s", p.diff(t))
			}
		}
	}
}
