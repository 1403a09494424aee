package convox

import (
	"io"
	"strings"

	"slipway/api"
	"slipway/api/client"
	"slipway/server/convox/shapes"
)

// manifestDefault is the default name of the manifest in a source.
const manifestDefault = "convox.yml"

func buildRoutes() []route {
	return []route{
		{
			method: "POST", path: "/apps/{app}/objects/{key...}",
			summary: "Upload the source of a build, a compressed tar; start the build with the URL in the answer",
			right:   rightDeploy, calls: []string{"UploadSource"}, body: "a tar compressed with gzip or zstd",
			answer: shapes.Object{}, serve: upload,
		},
		{
			method: "GET", path: "/apps/{app}/builds", summary: "List builds, newest first", right: rightRead,
			calls: []string{"ListBuilds"},
			params: []param{{name: "limit", in: inQuery, kind: kindNumber, least: 1, most: 10_000,
				doc: "how many; 20 by default"}},
			answer: []shapes.Build{}, serve: listBuilds,
		},
		{
			method: "POST", path: "/apps/{app}/builds", summary: "Start a build of an uploaded source", right: rightDeploy,
			calls: []string{"HasSource", "CreateBuild"},
			params: []param{
				{name: "url", in: inForm, required: true, doc: "the URL in the answer to the upload"},
				{name: "description", in: inForm, doc: "shown in lists"},
				{name: "manifest", in: inForm, most: nameMax, doc: "name of the manifest in the source; convox.yml by default"},
				{name: "git-sha", in: inForm, most: nameMax, doc: "the commit of the source"},
				{name: "build-args", in: inForm, most: 64 << 10, doc: "NAME=value, separated by commas"},
				{name: "no-cache", in: inForm, kind: kindBool, doc: "do not use cached build steps"},
				{name: "development", in: inForm, kind: kindBool, doc: "build the stage named development"},
				{name: "wildcard-domain", in: inForm, kind: kindBool, doc: "ignored: domains belong in the manifest"},
				{name: "external", in: inForm, kind: kindBool, unsupported: true, doc: "the rack runs all builds itself"},
			},
			answer: shapes.Build{}, serve: createBuild,
		},
		{
			method: "GET", path: "/apps/{app}/builds/{id}", summary: "Describe a build", right: rightRead,
			calls: []string{"GetBuild", "GetRelease"}, answer: shapes.Build{}, serve: getBuild,
		},
		{
			method: "GET", path: "/apps/{app}/builds/{id}.tgz",
			summary: "Export a build: a compressed tar of its description and its images", right: rightDeploy,
			calls: []string{"ExportBuild"}, answer: rawBytes, serve: func(c *call) error {
				return c.stream(func(w io.Writer) error { return c.rack.ExportBuild(c, c.app(), c.text("id"), w) })
			},
		},
		{
			method: "POST", path: "/apps/{app}/builds/import", summary: "Import a build; answers when its release exists",
			right: rightDeploy,
			calls: []string{"ImportBuild", "WatchBuild", "GetBuild"}, body: "the answer of a build export",
			answer: shapes.Build{}, serve: func(c *call) error {
				b, err := c.rack.ImportBuild(c, c.app(), c.r.Body)
				c.conn.recordImportedBuild(c.app())
				if err != nil && c.conn.importsApp(c.app()) {
					c.failedUploads.Store(c.app(), struct{}{})
				}
				return c.json(shapes.BuildOf(c.app(), b), err)
			},
		},
		{
			method: socketMethod, path: "/apps/{app}/builds/{id}/logs", summary: "Follow the log of a build until it ends",
			right: rightRead, calls: []string{"WatchBuild"},
			params: logParams, serve: func(c *call) error {
				out := &shapes.LogWriter{To: c.socket, Prefix: c.flag("Prefix", false)}
				return c.rack.WatchBuild(c, c.app(), api.BuildID(c.text("id")), c.flag("Follow", true), out.Lines)
			},
		},
	}
}

// upload streams a source into the store. Its URL contains the app and the digest, so no state is needed between the
// upload and the build. The key that the client chose is not used.
func upload(c *call) error {
	if key := c.text("key"); key != "" && !strings.HasPrefix(key, "tmp/") {
		return shapes.NotImplemented("the rack does not store objects for apps; upload sources of builds under tmp/")
	}
	if c.r.ContentLength == 0 {
		return api.Errorf(api.CodeInvalid, "the upload is empty; send a tar compressed with gzip or zstd")
	}
	digest, err := c.rack.UploadSource(c, c.app(), c.r.Body)
	return c.json(shapes.Object{URL: objectScheme + string(c.app()) + "/" + digest}, err)
}

func listBuilds(c *call) error {
	list, err := c.rack.Builds(c, c.app())
	list = list[:min(len(list), c.number("limit", listMax))]
	return c.json(shapes.ConvertAll(list, func(b api.BuildInfo) shapes.Build { return shapes.BuildOf(c.app(), b) }), err)
}

// getBuild describes a build, with the manifest of its release.
func getBuild(c *call) error {
	b, err := c.rack.Build(c, c.app(), c.text("id"))
	if err != nil {
		return err
	}
	out := shapes.BuildOf(c.app(), b)
	if b.Release != "" {
		r, err := c.rack.Release(c, c.app(), string(b.Release))
		if err != nil && api.CodeOf(err) != api.CodeNotFound { // old releases are deleted
			return err
		}
		out.Manifest = r.Manifest
	}
	return c.json(out, nil)
}

func createBuild(c *call) error {
	digest, err := parseObject(c.text("url"), c.app())
	if err != nil {
		return err
	}
	args, err := parseBuildArgs(c.text("build-args"))
	if err != nil {
		return err
	}
	name := c.text("manifest")
	if name == "" {
		name = manifestDefault
	}
	// This call also checks whether the caller may use sources of the app at all.
	has, err := c.rack.HasSource(c, c.app(), digest)
	if err == nil && !has {
		err = api.Errorf(api.CodeNotFound, "the source at url no longer exists; upload it again")
	}
	if err != nil {
		return err
	}
	text, err := c.manifestForBuild(digest, name)
	if err != nil {
		return err
	}
	b, err := c.rack.CreateBuild(c, c.app(), client.Build{
		Source: digest, Manifest: text, ManifestFile: name, Description: c.text("description"), GitSHA: c.text("git-sha"),
		Options: api.BuildOptions{Args: args, NoCache: c.flag("no-cache", false), Development: c.flag("development", false)},
	})
	return c.json(shapes.BuildOf(c.app(), b), err)
}

// manifestForBuild returns the manifest to start a build with. It is "" for a source with a file of secrets that git
// ignores. The rack then reads the source as it reads one from the console, and keeps that file out of the images.
func (c *call) manifestForBuild(digest, name string) (string, error) {
	text, err := c.manifest(digest, name)
	if err != nil {
		return "", err
	}
	if found, err := c.hasIgnoredSecrets(digest); err != nil || found {
		return "", err
	}
	return text, nil
}

// parseBuildArgs parses NAME=value,NAME=value. A part without "=" belongs to the value before it, which contained a
// comma.
func parseBuildArgs(text string) (map[string]string, error) {
	if text == "" {
		return nil, nil
	}
	args, last := map[string]string{}, ""
	for part := range strings.SplitSeq(text, ",") {
		name, value, ok := strings.Cut(part, "=")
		switch {
		case ok && name != "":
			last, args[name] = name, value
		case last != "":
			args[last] += "," + part
		default:
			return nil, api.Errorf(api.CodeInvalid, "parameter build-args: %q is not of the form NAME=value", clip(part))
		}
	}
	return args, nil
}
