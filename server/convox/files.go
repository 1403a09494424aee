package convox

import (
	"archive/tar"
	"bytes"
	"cmp"
	"io"
	"strings"

	"slipway/api"
	"slipway/api/client"
	"slipway/internal/tarextra"
	"slipway/server/convox/shapes"
	"slipway/server/panics"
)

// pathMax limits the path of a file, pathsMax a list of paths, in bytes.
const (
	pathMax  = 4 << 10
	pathsMax = 64 << 10
)

func fileRoutes() []route {
	return []route{
		{
			method: "GET", path: "/apps/{app}/processes/{pid}/files",
			summary: "Copy a file or a directory out of a process, as a tar with its whole path", right: rightDeploy,
			calls: []string{"Session"}, params: []param{
				{name: "file", in: inQuery, required: true, most: pathMax, doc: "path in the process"},
				{name: "tar-extra", in: inQuery, unsupported: true,
					doc: "the rack creates the archive itself and has no such options"},
			},
			serve: func(c *call) error { return c.stream(c.copyOut) },
		},
		{
			method: "POST", path: "/apps/{app}/processes/{pid}/files", summary: "Unpack a tar at the root of a process",
			right: rightDeploy,
			calls: []string{"Session"}, body: "a tar", params: []param{
				{name: "tar-extra", in: inQuery,
					doc: "options of tar, separated by commas: --strip-components=N, --no-same-permissions, --no-same-owner"},
			},
			serve: copyIn,
		},
		{
			method: "DELETE", path: "/apps/{app}/processes/{pid}/files",
			summary: "Remove files of a process, with the rm of its image", right: rightDeploy,
			calls: []string{"Session"}, params: []param{
				{name: "files", in: inQuery, required: true, most: pathsMax,
					doc: "paths, separated by commas, from the directory that the process works in"},
			},
			serve: removeFiles,
		},
	}
}

// place returns a path in the process that the request names.
func (c *call) place(path string) client.Place {
	return client.Place{Process: c.process(), Path: path}
}

// copyOut writes the tar of a file or a directory in a process.
func (c *call) copyOut(to io.Writer) error {
	read, write := io.Pipe()
	defer read.Close()
	copied := make(chan error, 1)
	go func() {
		err := panics.Catch(c, func() error { return c.rack.CopyOut(c, c.app(), c.place(c.text("file")), write) })
		copied <- err
		write.CloseWithError(err)
	}()
	err := tarextra.Rewrite(to, read, wholePath(c.text("file")))
	if err == nil {
		_, err = io.Copy(io.Discard, read) // until the rack says that all was copied
	}
	read.Close()
	return cmp.Or(<-copied, err)
}

// wholePath gives entries the names that `tar -c FILE` gives them: the CLI cuts off FILE as it was typed. The names
// of the rack begin with its last element.
func wholePath(file string) func(h *tar.Header) bool {
	top := cmp.Or(strings.Trim(file, "/"), ".")
	return func(h *tar.Header) bool {
		_, below, slash := strings.Cut(h.Name, "/")
		h.Name = top
		if slash {
			h.Name += "/" + below
		}
		return true
	}
}

func removeFiles(c *call) error {
	var said bytes.Buffer
	command := append([]string{"rm", "-f", "--"}, strings.Split(c.text("files"), ",")...)
	code, err := c.rack.Exec(c, c.app(), client.Exec{Process: c.process(), Command: command},
		client.Streams{Out: &said, Err: &said})
	if err == nil && code != 0 {
		err = api.Errorf(api.CodeConflict, "the files are not removed: rm ended with code %d: %s", code,
			clip(shapes.OneLine(said.String())))
	}
	return c.ok(err)
}

func copyIn(c *call) error {
	change, err := tarextra.Parse(c.text("tar-extra"))
	if err != nil {
		return err
	}
	archive := io.Reader(c.r.Body)
	if change != nil {
		read, write := io.Pipe()
		defer read.Close()
		go func() { // ends with its reader
			write.CloseWithError(panics.Catch(c, func() error { return tarextra.Rewrite(write, c.r.Body, change) }))
		}()
		archive = read
	}
	return c.ok(c.rack.CopyIn(c, c.app(), c.place("/"), archive))
}
