package archive

import (
	"archive/tar"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path"
	"slices"
	"strings"

	"slipway/api"
	"slipway/cmd/slipway/shell"
	"slipway/internal/dotenv"
)

// Contents is what `slipway apps export` or `convox apps export` saved of an app. The archive is a compressed tar with
// app.json, env, build.tgz and, from Convox, a dump of each resource.
type Contents struct {
	App ExportedApp
	Env map[string]string
	// Build describes the build that was active. Images are the file names of its images.
	Build  exportedBuild
	Images []string
	// Dumps has the size of each dump in the archive, by the name of its resource.
	Dumps map[string]api.Bytes
}

// ExportedApp is app.json, the description of the app.
type ExportedApp struct {
	Generation string            `json:"generation"`
	Name       string            `json:"name"`
	Locked     bool              `json:"locked"`
	Release    string            `json:"release"`
	Status     string            `json:"status"`
	Parameters map[string]string `json:"parameters"`
	// Multiline are the variables with line breaks, which the file env cannot hold. Convox has no such variables.
	Multiline map[string]string `json:"multiline,omitempty"`
	Found     bool              `json:"-"`
}

type exportedBuild struct {
	ID          string `json:"id"`
	Description string `json:"description"`
	Manifest    string `json:"manifest"`
}

// BuildArchive is the file in an archive that contains the build.
const BuildArchive = "build.tgz"

// DocumentMax is the maximum size of each document in an archive (app, environment, build), in bytes.
const DocumentMax = 4 << 20

// Open reads an archive, except for the images in it.
func Open(file string) (Contents, error) {
	f, err := os.Open(file)
	if err != nil {
		return Contents{}, fmt.Errorf("read the archive: %w", err)
	}
	defer f.Close()
	var a Contents
	err = a.Read(f)
	if err == nil && !a.App.Found {
		err = errors.New("it has no app.json")
	}
	if err != nil {
		return a, api.Errorf(api.CodeInvalid, "%s is not an export of an app: %w", file, err)
	}
	return a, nil
}

// Read reads a whole archive, except for the images of its build.
func (a *Contents) Read(r io.Reader) error {
	a.Dumps = map[string]api.Bytes{}
	err := EachFile(r, func(name string, r io.Reader) (err error) {
		switch {
		case name == "app.json":
			a.App.Found = true
			return readDocument(name, r, &a.App)
		case name == "env":
			text, err := readBounded(name, r)
			if err != nil {
				return err
			}
			a.Env, err = parseLines(string(text))
			return err
		case name == BuildArchive:
			return a.readBuild(r)
		case dumpOf(name) != "":
			n, err := io.Copy(io.Discard, r)
			if n > 0 { // the dump of a cache may be empty
				a.Dumps[dumpOf(name)] = api.Bytes(n)
			}
			return err
		}
		return nil
	})
	if a.Env == nil {
		a.Env = map[string]string{}
	}
	maps.Copy(a.Env, a.App.Multiline)
	return err
}

// dumpOf returns the resource whose dump is in a file of an archive; "" for any other file.
func dumpOf(file string) string {
	if path.Dir(file) != "resources" {
		return ""
	}
	return strings.TrimSuffix(path.Base(file), path.Ext(file))
}

// WithBuild calls use with the build in an archive.
func WithBuild(archive string, use func(io.Reader) error) error {
	return withFile(archive, func(name string) bool { return name == BuildArchive }, use)
}

// WithDump calls use with the dump of a resource in an archive.
func WithDump(archive, resource string, use func(io.Reader) error) error {
	return withFile(archive, func(name string) bool { return dumpOf(name) == resource }, use)
}

func withFile(archive string, wanted func(name string) bool, use func(io.Reader) error) error {
	f, err := os.Open(archive)
	if err != nil {
		return fmt.Errorf("read the archive: %w", err)
	}
	defer f.Close()
	return EachFile(f, func(name string, r io.Reader) error {
		if !wanted(name) {
			return nil
		}
		return use(r)
	})
}

// readBuild reads the description of a build from the output of `convox builds export`.
func (a *Contents) readBuild(r io.Reader) error {
	return EachFile(r, func(name string, r io.Reader) error {
		if name != "build.json" {
			return nil
		}
		return readDocument(name, r, &a.Build)
	})
}

// EachFile calls see for each regular file of a compressed tar.
func EachFile(r io.Reader, see func(name string, r io.Reader) error) error {
	z, err := gzip.NewReader(r)
	if err != nil {
		return err
	}
	t := tar.NewReader(z)
	for {
		h, err := t.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if h.Typeflag != tar.TypeReg {
			continue
		}
		if err := see(strings.TrimPrefix(path.Clean("/"+h.Name), "/"), t); err != nil {
			return err
		}
	}
}

func readDocument(name string, r io.Reader, into any) error {
	text, err := readBounded(name, r)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(text, into); err != nil {
		return fmt.Errorf("read %s: %w", name, err)
	}
	return nil
}

func readBounded(name string, r io.Reader) ([]byte, error) {
	text, err := io.ReadAll(io.LimitReader(r, DocumentMax+1))
	if err == nil && len(text) > DocumentMax {
		err = fmt.Errorf("%s is longer than %s", name, api.Bytes(DocumentMax))
	}
	return text, err
}

// parseLines reads the environment in an archive. Convox does not use quotes: the value is everything after the first
// "=", unchanged. Errors do not contain the line, because it may be part of a secret.
func parseLines(text string) (map[string]string, error) {
	env := map[string]string{}
	n := 0
	for line := range strings.Lines(text) {
		n++
		line = strings.TrimRight(strings.TrimLeft(line, " \t"), "\r\n")
		if line == "" || line[0] == '#' {
			continue
		}
		if !dotenv.Set(env, line) {
			return nil, shell.Usage("line %d is not of the form NAME=VALUE", n)
		}
	}
	return env, nil
}

// formatLines formats an environment for an archive, sorted by name. Values must not contain line breaks.
func formatLines(env map[string]string) string {
	lines := make([]string, 0, len(env))
	for _, name := range slices.Sorted(maps.Keys(env)) {
		lines = append(lines, name+"="+env[name])
	}
	return strings.Join(lines, "\n")
}

// Write writes an archive. It contains a build unless build is nil.
func (a *Contents) Write(w io.Writer, build func(io.Writer) error) error {
	lines := map[string]string{}
	for name, value := range a.Env {
		if !strings.ContainsAny(value, "\r\n") {
			lines[name] = value
			continue
		}
		if a.App.Multiline == nil {
			a.App.Multiline = map[string]string{}
		}
		a.App.Multiline[name] = value
	}
	doc, err := json.Marshal(a.App)
	if err != nil {
		return fmt.Errorf("encode app: %w", err)
	}
	z := gzip.NewWriter(w)
	t := tar.NewWriter(z)
	if err := AddEntry(t, "app.json", int64(len(doc)), strings.NewReader(string(doc))); err != nil {
		return err
	}
	if text := formatLines(lines); a.App.Release != "" {
		if err := AddEntry(t, "env", int64(len(text)), strings.NewReader(text)); err != nil {
			return err
		}
	}
	if build != nil {
		if err := addBuild(t, build); err != nil {
			return err
		}
	}
	if err := t.Close(); err != nil {
		return err
	}
	return z.Close()
}

// AddEntry adds a file of a known size to a tar.
func AddEntry(t *tar.Writer, name string, size int64, r io.Reader) error {
	if err := t.WriteHeader(&tar.Header{Name: name, Mode: 0o600, Size: size, Typeflag: tar.TypeReg}); err != nil {
		return err
	}
	_, err := io.Copy(t, r)
	return err
}

// addBuild adds a build. It goes through a temporary file, because a tar header needs the size.
func addBuild(t *tar.Writer, build func(io.Writer) error) error {
	f, err := os.CreateTemp("", "slipway-build-")
	if err != nil {
		return fmt.Errorf("keep the build: %w", err)
	}
	defer os.Remove(f.Name())
	defer f.Close()
	if err := build(f); err != nil {
		return err
	}
	size, err := f.Seek(0, io.SeekCurrent)
	if err == nil {
		_, err = f.Seek(0, io.SeekStart)
	}
	if err != nil {
		return fmt.Errorf("keep the build: %w", err)
	}
	return AddEntry(t, BuildArchive, size, f)
}
