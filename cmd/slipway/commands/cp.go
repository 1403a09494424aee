package commands

import (
	"archive/tar"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
	"slipway/internal/tarextra"
	"slipway/source"
)

func (s CLI) cpCommand() *cobra.Command {
	options := ""
	var change func(*tar.Header) bool
	c := s.NewCommand(shell.Command{
		Use: "cp [PROCESS|SERVICE:]SOURCE [PROCESS|SERVICE:]TARGET", Short: "Copy files into and out of processes",
		Long: "Copy a file or directory between this machine and a running process. If TARGET\n" +
			"ends with a slash, the source is copied into that directory. Otherwise TARGET\n" +
			"is the name of the copy.",
		Example: "  slipway ps cp seed.sql web:/tmp/\n" +
			"  slipway ps cp pabcdefghij:/var/log/app.log .", Args: shell.Between(2, 2),
		Check: func(_ context.Context, args []string) (err error) {
			_, remoteFrom := parsePlace(args[0])
			_, remoteTo := parsePlace(args[1])
			if remoteFrom == remoteTo {
				return shell.Usage("one of source and target must be in a process, as in web:/tmp, the other on this machine")
			}
			change, err = tarextra.Parse(options)
			if err != nil {
				return shell.Usage("%w", err)
			}
			if remoteFrom && options != "" {
				return shell.Usage("--tar-extra applies only to copies into a process; leave it out")
			}
			return nil
		},
		Run: s.OnApp(func(ctx context.Context, c shell.Call) error {
			from, _ := parsePlace(c.Args[0])
			to, remoteTo := parsePlace(c.Args[1])
			err := s.Step(fmt.Sprintf("Copying %s to %s", c.Args[0], c.Args[1]), func() (string, error) {
				if remoteTo {
					return "", copyIn(ctx, c.Rack, c.App, c.Args[0], to, change)
				}
				return "", copyOut(ctx, c.Rack, c.App, from, c.Args[1])
			})
			if err != nil {
				return err
			}
			return s.Print(map[string]string{"from": c.Args[0], "to": c.Args[1]}, shell.Nothing)
		}),
	})
	c.Flags().StringVar(&options, "tar-extra", "",
		"tar options, separated by commas: --strip-components=N, --no-same-permissions, --no-same-owner")
	return c
}

// parsePlace parses "process:path". If there is a slash or a dot before the colon, it is a local path. On Windows, so
// is a path with a drive letter.
func parsePlace(arg string) (client.Place, bool) {
	name, file, ok := strings.Cut(arg, ":")
	if !ok || name == "" || strings.ContainsAny(name, `/\.`) || filepath.VolumeName(arg) != "" {
		return client.Place{}, false
	}
	return client.Place{Process: api.ProcessID(name), Service: api.ServiceName(name), Path: file}, true
}

// copyIn copies a file or directory into a process. change is the result of tarextra.Parse. As in Convox, it applies to
// the whole path in the process.
func copyIn(
	ctx context.Context, rack *client.Client, app api.AppName, source string, to client.Place,
	change func(*tar.Header) bool,
) error {
	if !path.IsAbs(to.Path) {
		return shell.Usage("the path in the process must be absolute, got %q", to.Path)
	}
	if _, err := os.Lstat(source); err != nil {
		return fmt.Errorf("copy: %w", err)
	}
	name := path.Base(to.Path)
	if strings.HasSuffix(to.Path, "/") {
		abs, err := filepath.Abs(source)
		if err != nil {
			return fmt.Errorf("copy: %w", err)
		}
		name = filepath.Base(abs)
	}
	if to.Path = path.Dir(to.Path); to.Path == "" {
		to.Path = "/"
	}
	if change != nil {
		name, to.Path = path.Join(to.Path, name)[1:], "/"
	}
	send := func(r io.Reader) error { return rack.CopyIn(ctx, app, to, r) }
	return piped(func(w io.Writer) error { return tarTree(w, source, name) }, func(r io.Reader) error {
		if change == nil {
			return send(r)
		}
		return piped(func(w io.Writer) error { return tarextra.Rewrite(w, r, change) }, send)
	})
}

// piped passes what write writes to read, and returns the error of read. An error of write becomes that of the reader.
func piped(write func(io.Writer) error, read func(io.Reader) error) error {
	r, w := io.Pipe()
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		w.CloseWithError(write(w))
	}()
	err := read(r)
	r.Close()
	<-ended
	return err
}

// tarTree writes a file or directory to a tar, under the given name.
func tarTree(w io.Writer, from, name string) error {
	t := tar.NewWriter(w)
	err := filepath.WalkDir(from, func(file string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		rel, err := filepath.Rel(from, file)
		if err != nil {
			return err
		}
		_, err = source.AddFile(t, file, path.Join(name, filepath.ToSlash(rel)), d)
		return err
	})
	return errors.Join(err, t.Close())
}

// copyOut copies a file or directory out of a process.
func copyOut(ctx context.Context, rack *client.Client, app api.AppName, from client.Place, target string) error {
	if !path.IsAbs(from.Path) {
		return shell.Usage("the path in the process must be absolute, got %q", from.Path)
	}
	dir, name := filepath.Split(target)
	if info, err := os.Stat(target); err == nil && info.IsDir() {
		dir, name = target, ""
	}
	if name == "" {
		name = path.Base(from.Path)
	}
	if name == "/" || name == "." {
		return shell.Usage("give the copy a name")
	}
	root, err := os.OpenRoot(cmp.Or(dir, "."))
	if err != nil {
		return fmt.Errorf("copy: %w", err)
	}
	defer root.Close()
	r, w := io.Pipe()
	ended := make(chan error, 1)
	go func() {
		err := untar(root, r, name)
		r.CloseWithError(err) // an error here ends the session
		ended <- err
	}()
	err = rack.CopyOut(ctx, app, from, w)
	w.CloseWithError(err)
	unpacked := <-ended
	if err != nil {
		return err
	}
	return unpacked
}

// untar unpacks a tar into root, and replaces the first path element by name. The tar may be malicious, so nothing is
// written outside root.
func untar(root *os.Root, r io.Reader, name string) error {
	t := tar.NewReader(r)
	for {
		h, err := t.Next()
		if errors.Is(err, io.EOF) {
			_, err = io.Copy(io.Discard, r) // padding
			return err
		}
		if err != nil {
			return fmt.Errorf("copy: read what the process sent: %w", err)
		}
		_, below, _ := strings.Cut(strings.Trim(path.Clean("/"+h.Name), "/"), "/")
		if err := unpackOne(root, path.Join(name, below), h, t); err != nil {
			return fmt.Errorf("copy %s: %w", h.Name, err)
		}
	}
}

func unpackOne(root *os.Root, name string, h *tar.Header, content io.Reader) error {
	mode := fs.FileMode(h.Mode) & 0o777
	if err := root.MkdirAll(path.Dir(name), 0o755); err != nil {
		return err
	}
	switch h.Typeflag {
	case tar.TypeDir:
		return root.MkdirAll(name, mode|0o700)
	case tar.TypeReg:
		f, err := root.OpenFile(name, os.O_CREATE|os.O_WRONLY|os.O_TRUNC, mode)
		if err != nil {
			return err
		}
		_, err = io.Copy(f, content)
		return errors.Join(err, f.Close())
	case tar.TypeSymlink:
		if err := root.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return root.Symlink(h.Linkname, name)
	}
	return nil // ignore devices and other types
}
