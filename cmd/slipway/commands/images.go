package commands

import (
	"archive/tar"
	"bufio"
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"strings"

	"github.com/klauspost/compress/zstd"
	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

func (s CLI) imagesCommand() *cobra.Command {
	list := s.OnRack(s.listImages)
	c := s.NewCommand(shell.Command{
		Use: "images", Short: "List and push images that all apps can use", Run: list,
		Long: "List the images in the rack that are shared by all apps. Builds (FROM) and\n" +
			"services (`image`) look here before they try any other registry, so these\n" +
			"images work without internet access.",
		Example: "  slipway rack images\n  slipway rack images push golang:1.27",
	})
	name := ""
	push := s.NewCommand(shell.Command{
		Use: "push FILE|NAME:TAG", Short: "Push an image for all apps", Args: shell.Between(1, 1),
		Long: "Push an image to the rack, so that any app's builds and services can use it by\n" +
			"name.\n\n" +
			"Pass a file from `docker save` or an OCI layout archive, compressed or not, or\n" +
			"- for standard input. You can also pass the name of an image that Docker or\n" +
			"Podman has on this machine.\n\n" +
			"An existing image with the same name is replaced. Running processes are not\n" +
			"affected.",
		Example: "  slipway rack images push golang:1.27\n  slipway rack images push base.tar --name shop-base:2\n" +
			"  slipway rack images push - < node.tar",
		Run: func(ctx context.Context, args []string) error { return s.pushImage(ctx, args[0], name) },
	})
	push.Flags().StringVar(&name, "name", "", "name of the image in the rack (default: the names in the file)")
	c.AddCommand(push,
		s.NewCommand(shell.Command{Use: "list", Short: "List images",
			Long:    "List the images in the rack that are shared by all apps.",
			Example: "  slipway rack images list", Run: list}))
	return c
}

func (s CLI) listImages(ctx context.Context, c shell.Call) error {
	images, err := c.Rack.Images(ctx)
	if err != nil {
		return err
	}
	return s.Print(images, func() error {
		var rows [][]string
		for _, image := range images {
			rows = append(rows, []string{image.Name, image.Digest, s.Ago(image.Pushed)})
		}
		return s.Table([]string{"IMAGE", "DIGEST", "PUSHED"}, rows)
	})
}

// pushImage uploads an image under all its names. Names in the same repository share one upload.
func (s CLI) pushImage(ctx context.Context, from, name string) error {
	archive, done, err := s.openImage(ctx, from)
	if err != nil {
		return err
	}
	defer done()
	if name == "" && from != "-" && archive.Name() != from {
		name = from // an image in Docker or Podman
	}
	names := []string{name}
	if name == "" {
		if names, err = namesIn(archive); err != nil {
			return fmt.Errorf("%s: %w", shell.OneLine(from), err)
		}
	}
	groups, order := map[string][]string{}, []string{}
	for _, name := range names {
		repository, _, err := api.SharedName(name)
		if err != nil {
			return shell.Usage("%w; or give it another with --name", err)
		}
		if groups[repository] == nil {
			order = append(order, repository)
		}
		groups[repository] = append(groups[repository], name)
	}
	rack, err := s.Connect(ctx)
	if err != nil {
		return err
	}
	pushed := []api.SharedImage{}
	for _, repository := range order {
		images, err := s.sendImage(ctx, rack, archive, groups[repository])
		if err != nil {
			return err
		}
		pushed = append(pushed, images...)
	}
	return s.Print(pushed, shell.Nothing)
}

func (s CLI) sendImage(
	ctx context.Context, rack *client.Client, archive *os.File, names []string,
) (images []api.SharedImage, err error) {
	err = s.Step("Pushing "+shell.OneLine(strings.Join(names, ", ")), func() (string, error) {
		in, err := decompress(archive)
		if err != nil {
			return "", err
		}
		defer in.Close()
		images, err = rack.PushImage(ctx, names, in)
		return "", err
	})
	return images, err
}

// openImage returns the archive of an image. It comes from a file, from standard input, or from Docker or Podman.
func (s CLI) openImage(ctx context.Context, from string) (archive *os.File, done func(), err error) {
	if from != "-" {
		f, err := os.Open(from)
		switch {
		case err == nil:
			return f, func() { f.Close() }, nil
		case !errors.Is(err, fs.ErrNotExist) || strings.HasPrefix(from, ".") || path.IsAbs(from) ||
			strings.HasSuffix(from, ".tar"):
			return nil, nil, fmt.Errorf("read the image: %w", err)
		}
	} else if shell.Terminal(s.In) != nil {
		return nil, nil,
			shell.Usage("standard input is a terminal; pipe an image in: docker save NAME | slipway rack images push -")
	}
	// A temporary file is needed because the names are at the end of the archive, but decide where it is pushed.
	f, err := os.CreateTemp("", "slipway-image-*")
	if err != nil {
		return nil, nil, fmt.Errorf("keep the image: %w", err)
	}
	done = func() {
		f.Close()
		_ = os.Remove(f.Name()) // a leftover file does no harm
	}
	if from == "-" {
		err = s.CopyInput(ctx, f, 1<<62)
	} else {
		err = s.saveImage(ctx, from, f)
	}
	if err != nil {
		done()
		return nil, nil, err
	}
	return f, done, nil
}

// saveImage exports an image from the first container tool that is installed.
func (s CLI) saveImage(ctx context.Context, name string, to io.Writer) error {
	if _, _, err := api.SharedName(name); err != nil {
		return shell.Usage("%w; there is no such file either", err)
	}
	if !strings.Contains(path.Base(name), ":") {
		name += ":latest" // without a tag, all tags are saved
	}
	for _, tool := range []string{"docker", "podman", "nerdctl"} {
		program, err := exec.LookPath(tool)
		if err != nil {
			continue
		}
		return s.Step("Saving "+name+" from "+tool, func() (string, error) {
			var told bytes.Buffer
			c := exec.CommandContext(ctx, program, "save", name)
			c.Env, c.Stdout, c.Stderr = s.Environ(), to, &told
			if err := c.Run(); err != nil {
				return "", api.Errorf(api.CodeNotFound, "%s save %s: %s; get the image first: %s pull %s", tool, name,
					cmp.Or(strings.TrimSpace(told.String()), err.Error()), tool, name)
			}
			return "", nil
		})
	}
	return api.Errorf(api.CodeNotFound,
		"there is no file %s, and this machine has neither docker nor podman; save the image where you have it: docker save %s -o image.tar", name, name)
}

// decompress reads a file from its beginning, and decompresses gzip and zstd.
func decompress(f *os.File) (io.ReadCloser, error) {
	if _, err := f.Seek(0, io.SeekStart); err != nil {
		return nil, fmt.Errorf("read the image: %w", err)
	}
	in := bufio.NewReaderSize(f, 1<<20)
	head, _ := in.Peek(4) // an error means that the file is short
	switch {
	case bytes.HasPrefix(head, []byte{0x1f, 0x8b}):
		return gzip.NewReader(in)
	case bytes.Equal(head, []byte{0x28, 0xb5, 0x2f, 0xfd}):
		z, err := zstd.NewReader(in)
		if err != nil {
			return nil, err
		}
		return z.IOReadCloser(), nil
	}
	return io.NopCloser(in), nil
}

// indexMax is the maximum size of the list of images in an archive, in bytes.
const indexMax = 4 << 20

func readIndex(r io.Reader, size int64, into any) error {
	if size > indexMax {
		return fmt.Errorf("it is larger than %s", api.Bytes(indexMax))
	}
	return json.NewDecoder(r).Decode(into)
}

// namesIn returns the image names in an archive.
func namesIn(f *os.File) (names []string, err error) {
	in, err := decompress(f)
	if err != nil {
		return nil, err
	}
	defer in.Close()
	found := false
	for t := tar.NewReader(in); ; {
		h, err := t.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return nil, api.Errorf(api.CodeInvalid,
				"this is not an image: %w; create one with: docker save NAME:TAG -o image.tar", err)
		}
		var more []string
		switch path.Clean(h.Name) {
		case "manifest.json":
			var images []struct{ RepoTags []string }
			err = readIndex(t, h.Size, &images)
			for _, image := range images {
				more = append(more, image.RepoTags...)
			}
		case "index.json":
			var index struct {
				Manifests []struct{ Annotations map[string]string }
			}
			err = readIndex(t, h.Size, &index)
			for _, image := range index.Manifests {
				name := image.Annotations["io.containerd.image.name"] // the other annotation may have only the tag
				if ref := image.Annotations["org.opencontainers.image.ref.name"]; name == "" && strings.ContainsAny(ref, ":/") {
					name = ref
				}
				if name != "" {
					more = append(more, name)
				}
			}
		default:
			continue
		}
		if err != nil {
			return nil, api.Errorf(api.CodeInvalid, "cannot read %s in the image: %w", h.Name, err)
		}
		found = true
		if len(more) > 0 {
			names = more // both files have the same names
		}
	}
	switch {
	case !found:
		return nil, api.Errorf(api.CodeInvalid,
			"this is not an image: it has neither manifest.json nor index.json; create one with: docker save NAME:TAG -o image.tar")
	case len(names) == 0:
		return nil, shell.Usage("the image has no name; add --name NAME:TAG")
	}
	return names, nil
}
