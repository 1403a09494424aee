package source

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"slipway/api"
	"slipway/api/client"
	"slipway/internal/textfile"
	"slipway/manifest"
	"slipway/source/compose"
)

// ManifestFile is a manifest and its file name.
type ManifestFile struct {
	Name string // relative to the directory
	Text string
	// Compose is what the text was written from; nil if it is that of the file.
	Compose *compose.App

	// Held is set if the source has no manifest, so that the rack holds this one.
	Held *api.Held
	// Proposal says how it was made from the source just now; nil if the rack had it.
	Proposal *Proposal
	// Warnings say what the user may not expect about how the source was read.
	Warnings []string
	// Withheld is set by ScreenSecrets.
	Withheld Withheld

	newest   string    // the release whose variables Compose knows
	checkout *checkout // nil if the values of Compose files are not remembered
}

// ManifestUsage describes the flag that names a manifest.
const ManifestUsage = "the manifest or Compose file (default: slipway.yml, convox.yml, or compose.yaml)"

// ReadManifest reads the manifest with the given name from a directory, or the first of the known names that exists.
func ReadManifest(dir, name string) (ManifestFile, error) {
	names := manifest.FileNames()
	if name != "" {
		names = []string{name}
	}
	for _, n := range names {
		read := func() ([]byte, error) { return readInside(dir, n) }
		if name != "" { // given by the user
			path := n
			if !filepath.IsAbs(n) {
				path = filepath.Join(dir, n)
			}
			read = func() ([]byte, error) { return textfile.Read(path, textMax) }
		}
		text, err := read()
		if err == nil {
			return ManifestFile{Name: n, Text: textfile.Decode(string(text))}, nil
		}
		if errors.Is(err, textfile.ErrTooLarge) {
			err = fmt.Errorf("%w; a manifest has at most %s", err, api.Bytes(manifest.SizeMax))
		}
		if !errors.Is(err, fs.ErrNotExist) {
			return ManifestFile{}, fmt.Errorf("read the manifest: %w", err)
		}
	}
	return ManifestFile{}, api.Errorf(api.CodeNotFound, "no %s in %s; write one with slipway init, or name it with -m",
		strings.Join(names, " or "), dir)
}

// Check validates a manifest before anything is sent. The rack checks what depends on the environment, and whether
// privileged containers are allowed.
func (m ManifestFile) Check() error {
	if m.Compose == nil && strings.Contains(m.Text, "${") && utf8.ValidString(m.Text) {
		return nil
	}
	o := manifest.Options{File: m.Name, Env: m.env(), SkipRequired: true, AllowPrivileged: true}
	if m.Held != nil { // the rack knows which keys it has accepted before
		o.File = manifest.ConvoxFile
	}
	loaded, err := manifest.Load(m.Text, o)
	if err == nil {
		err = loaded.CheckSlips()
	}
	if err != nil && !m.isInNoFile() {
		return fmt.Errorf("%s: %w", m.Name, m.Explain(err))
	}
	return m.Explain(err)
}

// buildSpecs returns the build sections of the manifest, and the error pages that are files. An error means that they
// depend on the environment.
func (m ManifestFile) buildSpecs() (stanzas []*api.BuildSpec, pages []string, err error) {
	loaded, err := manifest.Load(m.Text, manifest.Options{Env: m.env(), SkipRequired: true, AllowPrivileged: true})
	if err != nil {
		return nil, nil, err
	}
	for _, spec := range loaded.Specs() {
		if spec.Build != nil {
			stanzas = append(stanzas, spec.Build)
		}
		if spec.HTTP == nil {
			continue
		}
		for _, p := range spec.HTTP.Errors {
			if p.File != "" {
				pages = append(pages, p.File)
			}
		}
	}
	return stanzas, pages, nil
}

// requiredFiles lists the files that a build needs even if .dockerignore ignores them.
func (m ManifestFile) requiredFiles(stanzas []*api.BuildSpec) []string {
	files := []string{"Dockerfile", "dockerfile"}
	if m.Compose == nil {
		files = append(files, m.Name)
	}
	for _, b := range stanzas {
		file := filepath.Join(b.Path, b.Dockerfile)
		// BuildKit reads the ignore list of a context from the second or the third of these.
		files = append(files, file, file+ignoreFile, filepath.Join(b.Path, ignoreFile))
	}
	return files
}

// open opens the source of a build. It is nil if the manifest needs no files.
func open(dir string, m ManifestFile, args []string) (*source, error) {
	stanzas, pages, err := m.buildSpecs()
	configs, unbuilt := m.configPaths(), err == nil && len(stanzas) == 0
	if unbuilt && len(pages)+len(configs) == 0 {
		return nil, nil
	}
	src, err := openSource(dir, append(m.requiredFiles(stanzas), pages...)...)
	if err == nil && m.Held != nil {
		err = src.addHeld(m.Held.Files)
	}
	if err == nil {
		err = errors.Join(src.useImageIgnores(stanzas), src.keepConfigs(configs))
	}
	if err == nil && unbuilt && len(configs) > 0 {
		err = src.ignoreOthers()
	}
	if err != nil {
		return nil, err
	}
	src.omit = append(m.omitted(stanzas), m.unreadComposeFiles(dir, stanzas)...)
	src.withhold(m.Withheld)
	src.keepGit = api.KeepsGit(args...) ||
		slices.ContainsFunc(stanzas, func(b *api.BuildSpec) bool { return api.KeepsGit(b.Args...) })
	return src, nil
}

// Pack returns the archive that Send would upload; nil if the manifest needs no files.
func Pack(ctx context.Context, dir string, m ManifestFile) (io.ReadCloser, error) {
	src, err := open(dir, m, nil)
	if err != nil || src == nil {
		return nil, err
	}
	return src.reader(ctx, packed{}), nil
}

// Send packs a directory and uploads it, unless the rack already has it, and returns its digest. args are the build
// arguments.
func Send(
	ctx context.Context, s Terminal, rack *client.Client, app api.AppName, dir string, m ManifestFile, args []string,
) (string, error) {
	src, err := open(dir, m, args)
	if err != nil || src == nil {
		return "", err
	}
	src.index = openIndex(variablesOf(s), src.dir, m.Name)
	var p packed
	err = s.Step("Packaging source", func() (string, error) {
		p, err = src.digest(ctx)
		return fmt.Sprintf("%s, %s", count(p.files, "file"), api.Bytes(p.size)), err
	})
	if err != nil {
		return "", err
	}
	src.warn(s, p)
	digest := p.digest
	err = s.Step("Uploading source", func() (string, error) {
		if has, err := rack.HasSource(ctx, app, digest); err != nil || has {
			return "unchanged", err
		}
		// The files may have changed since they were packed, so use the digest of the upload.
		var kept api.Bytes
		if digest, kept, err = src.upload(ctx, rack, app, p); kept > 0 {
			return fmt.Sprintf("the rack had %d%% of it", min(100*int64(kept)/p.compressed, 99)), err
		}
		return "", err
	})
	return digest, err
}

// Warn says what Send would say about the files of a directory.
func Warn(ctx context.Context, s Terminal, dir string, m ManifestFile) error {
	src, err := open(dir, m, nil)
	if err != nil || src == nil {
		return err
	}
	p, err := src.digest(ctx)
	if err == nil {
		src.warn(s, p)
	}
	return err
}

// warn points out packed files that probably should not be sent as they are.
func (s *source) warn(t Terminal, p packed) {
	tellBrokenScripts(t, p.crlf)
	if s.modes != nil && s.modes.unknown != nil {
		t.Say("warning: git does not say which files are executable or links (%s); only scripts and programs are "+
			"sent as executable", s.modes.unknown)
	}
	if len(p.setuid) > 0 {
		t.Say("warning: set-user-ID bits are not sent: %s; set them in the Dockerfile: RUN chmod u+s FILE", firstOf(p.setuid))
	}
}

// upload sends what the rack does not have of a source, or else all of it. kept is how much was left out.
func (s *source) upload(
	ctx context.Context, rack *client.Client, app api.AppName, p packed,
) (digest string, kept api.Bytes, err error) {
	changes := s.reader(ctx, p)
	digest, kept, err = rack.UploadChanges(ctx, app, changes)
	changes.Close()
	if code := api.CodeOf(err); code != api.CodeNotFound && code != api.CodeConflict {
		return digest, kept, err
	}
	all := s.reader(ctx, p)
	defer all.Close()
	digest, err = rack.UploadSource(ctx, app, all)
	return digest, 0, err
}

// gitTimeout is how long git may take to describe a directory.
const gitTimeout = 5 * time.Second

// Describe returns the hash of the current commit of a directory, and a description of it if nothing has changed
// since. Both are "" outside a repository.
func Describe(ctx context.Context, s Terminal, dir string) (sha, description string) {
	ctx, cancel := context.WithTimeout(ctx, gitTimeout)
	defer cancel()
	git := func(args ...string) (string, error) { return askGit(ctx, s, dir, args...) }
	sha, err := git("rev-parse", "HEAD")
	if err != nil {
		return "", ""
	}
	changed, err := git("status", "--porcelain")
	if err != nil || changed != "" {
		return sha, ""
	}
	subject, err := git("log", "-1", "--format=%s")
	if err != nil {
		return sha, ""
	}
	return sha, fmt.Sprintf("build %.10s %.200s", sha, subject)
}
