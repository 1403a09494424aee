package build

import (
	"archive/tar"
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/moby/buildkit/frontend/dockerfile/parser"
	"golang.org/x/text/encoding/unicode"

	"slipway/api"
)

func TestDockerfilesThatAreNone(t *testing.T) {
	t.Parallel()
	source := treeOf(t, tarball(t, file("dir/a", ""), file("large", strings.Repeat("# a comment\n", dockerfileMax/12+1))))
	for file, want := range map[string]string{"dir": "is not a file", "large": "larger than 2 MiB", "x": "no x in the source"} {
		service := &api.ServiceSpec{Name: "web", Build: &api.BuildSpec{Dockerfile: file}}
		if _, err := planBuild(source, service, &Job{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", file, err, want)
		}
	}
	for _, path := range []string{"https://example.com/a.git", "git@example.com:a/b.git", "-x", "ext::sh -c x", "a\x00b", strings.Repeat("x/", 3000)} {
		service := &api.ServiceSpec{Name: "web", Build: &api.BuildSpec{Path: path}}
		if _, err := planBuild(source, service, &Job{}); api.CodeOf(err) != api.CodeInvalid {
			t.Errorf("build path %.40q: code %q: %v", path, api.CodeOf(err), err)
		}
	}
}

// TestDockerfileInLowerCase: as in Docker, a file named "dockerfile" is used only if there is no "Dockerfile" and the
// service does not name another file.
func TestDockerfileInLowerCase(t *testing.T) {
	t.Parallel()
	dir := unpacked(t, "dockerfile", "both/dockerfile", "both/Dockerfile")
	for path, want := range map[string]string{".": "dockerfile", "both": "Dockerfile"} {
		service := &api.ServiceSpec{Name: "web", Build: &api.BuildSpec{Path: path, Dockerfile: "Dockerfile"}}
		if p, err := planBuild(dir, service, &Job{}); err != nil || p.dockerfile != want {
			t.Errorf("%s: %+v, %v; want %s", path, p, err, want)
		}
	}
	service := &api.ServiceSpec{Name: "web", Build: &api.BuildSpec{Path: ".", Dockerfile: "Dockerfile.prod"}}
	if _, err := planBuild(dir, service, &Job{}); err == nil {
		t.Error("another file than the named one is taken")
	}
}

// TestDockerfileOfWindows: PowerShell saves files in UTF-16, which the build engine cannot read, so they are converted.
func TestDockerfileOfWindows(t *testing.T) {
	t.Parallel()
	var entries []entry
	for name, text := range map[string]string{"Dockerfile": "FROM a AS development\r\nARG TOKEN\r\n", ".dockerignore": "secret\r\n"} {
		wide, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(text)
		if err != nil {
			t.Fatal(err)
		}
		entries = append(entries, file(name, wide))
	}
	job := &Job{}
	job.Build.Options.Development, job.Build.Options.Args = true, map[string]string{"TOKEN": "x"}
	p, err := planBuild(treeOf(t, tarball(t, entries...)), &api.ServiceSpec{Name: "web", Build: &api.BuildSpec{}}, job)
	if err != nil || p.target != "development" || p.args["TOKEN"] != "x" {
		t.Fatalf("plan %+v, %v", p, err)
	}
	dir := t.TempDir()
	transfer(t, p.context, dir)
	if text, err := os.ReadFile(filepath.Join(dir, ".dockerignore")); string(text) != "secret\r\n" {
		t.Errorf("the engine reads %q in .dockerignore, %v", text, err)
	}
}

// FuzzDockerfile checks that a build only gets the arguments that its Dockerfile declares, whatever the file contains.
func FuzzDockerfile(f *testing.F) {
	f.Add([]byte("ARG BASE=busybox\nFROM $BASE AS build\narg A B=2 \\\n  C\nfrom build as Development\nRUN <<EOT\nARG D\nEOT\n"))
	f.Add([]byte("# escape=`\nFROM x AS y `\n\nARG a=\"b c\" d='e'\n"))
	f.Add([]byte("\xef\xbb\xbf# syntax=x\nFROM --platform=$BUILDPLATFORM a as b\nCOPY <<A <<\"B\" /\nA\nB\nONBUILD ARG x\n"))
	f.Add([]byte(strings.Repeat("RUN \\\n", 1000) + "ARG"))
	f.Fuzz(func(t *testing.T, data []byte) {
		baseOf(data, "", nil)
		args, stages := declarations(data)
		if _, err := parser.Parse(bytes.NewReader(data)); err != nil && len(args)+len(stages) > 0 {
			t.Errorf("%d arguments and %d stages of what cannot be parsed", len(args), len(stages))
		}
		env := map[string]string{"SECRET": "canary"}
		for name := range args {
			if strings.ContainsAny(name, "=") {
				t.Errorf("argument %q", name)
			}
			env[name] = "value"
		}
		listed, given := []string{"B=manifest", "=", ""}, map[string]string{"C": "given"}
		for name := range chooseArgs(args, listed, api.BuildInputs{}, env, given) {
			if _, declared := args[name]; !declared {
				t.Errorf("%q is passed, and not declared", name)
			}
		}
	})
}

// FuzzPlan checks that no build path and no Dockerfile path leads outside the source.
func FuzzPlan(f *testing.F) {
	entries := []entry{file("Dockerfile", "FROM a"), file("app/Dockerfile", "FROM b")}
	for from, to := range map[string]string{"out": "..", "root": "/", "in": "app", "app/up": "../Dockerfile", "app/out": "../../Dockerfile", "loop": "loop"} {
		entries = append(entries, link(tar.TypeSymlink, from, to))
	}
	unpacked, source := treeOf(f, tarball(f, entries...)), f.TempDir()
	transfer(f, whole(unpacked), source)
	for _, path := range []string{".", "app", "in", "out", "root", "loop", "../source", "in/../out", "app/./..//in"} {
		for _, file := range []string{"Dockerfile", "up", "out", "../Dockerfile", "app/Dockerfile", "/etc/passwd"} {
			f.Add(path, file)
		}
	}
	f.Fuzz(func(t *testing.T, path, file string) {
		service := &api.ServiceSpec{Name: "web", Build: &api.BuildSpec{Path: path, Dockerfile: file}}
		p, err := planBuild(unpacked, service, &Job{})
		if err != nil {
			if api.CodeOf(err) != api.CodeInvalid {
				t.Errorf("code %q: %v", api.CodeOf(err), err)
			}
			return
		}
		// The kernel finds the same files on a disk.
		context, _ := filepath.EvalSymlinks(filepath.Join(source, path))
		found, err := filepath.EvalSymlinks(filepath.Join(context, p.dockerfile))
		if err != nil || !strings.HasPrefix(context+"/", source+"/") || !strings.HasPrefix(found, context+"/") ||
			p.context.dir != unpacked.root.find(strings.TrimPrefix(context, source)) {
			t.Errorf("path %q, Dockerfile %q lead to %s, %s; %v", path, file, context, found, err)
		}
	})
}
