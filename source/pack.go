package source

import (
	"archive/tar"
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/moby/patternmatcher"
	"github.com/moby/patternmatcher/ignorefile"

	"slipway/api"
	"slipway/internal/textfile"
)

// ignoreFile, in the root of a source, lists the files that are not sent. An image can have its own list: the name of
// its Dockerfile, followed by this name.
const ignoreFile = ".dockerignore"

// source is a directory that is sent to the rack.
type source struct {
	dir string
	// ignores are the ignore lists that apply. A file is left out only if all of them ignore it.
	ignores []*patternmatcher.PatternMatcher
	// keep are paths that are sent even if they are ignored, because the build needs them.
	keep map[string]bool
	// omit are paths that are left out whatever the ignore lists say, with all below them that is not kept.
	omit []string
	// held are the files that the rack holds and the directory lacks, by name. They are sent as if it had them.
	held map[string]string
	// keepGit sends the .git directory too, which is left out by default.
	keepGit bool
	// spoolMax is the largest archive that is kept in memory, so that the source is not packed twice: once for the
	// digest, once for the upload. A larger archive is packed twice.
	spoolMax int
	modes    *modes
	index    *index // nil for none
}

const spoolMax = 64 << 20 // bytes

// packed is the result of packing a source.
type packed struct {
	digest string // "sha256:…" of the compressed archive
	files  int
	size   int64 // sum of the file sizes
	// compressed is the size of the archive.
	compressed int64
	setuid     []string // files that lose their set-user-ID or set-group-ID bit
	crlf       []string // scripts that Linux cannot run because of their line endings
	// archive is the whole archive, or nil if it is larger than spoolMax.
	archive []byte
}

// openSource opens a directory and reads its ignore list.
func openSource(dir string, keep ...string) (*source, error) {
	dir, err := filepath.EvalSymlinks(dir) // WalkDir does not follow a link
	if err != nil {
		return nil, fmt.Errorf("read the source: %w", err)
	}
	if isRackData(dir) {
		return nil, api.Errorf(api.CodeInvalid,
			"%s is the data directory of a rack, with its keys; put the app into a directory of its own", dir)
	}
	s := &source{dir: dir, keep: map[string]bool{ignoreFile: true}, spoolMax: spoolMax}
	if !hasModes {
		s.modes = gitModes(dir)
	}
	for _, path := range keep {
		s.keep[filepath.ToSlash(filepath.Clean(path))] = true
	}
	ignore, err := readIgnore(dir, ignoreFile)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	s.ignores = []*patternmatcher.PatternMatcher{ignore}
	return s, nil
}

// useImageIgnores uses the ignore lists of the images instead of the common one, as the builder does. The common list
// still applies to an image without its own, and to one that is built from a subdirectory, whose list applies to that
// directory only.
func (s *source) useImageIgnores(stanzas []*api.BuildSpec) error {
	var own []*patternmatcher.PatternMatcher
	for _, b := range stanzas {
		ignore, err := s.readIgnore(cmp.Or(b.Dockerfile, "Dockerfile") + ignoreFile)
		if filepath.Clean(b.Path) != "." || errors.Is(err, fs.ErrNotExist) {
			ignore, err = s.ignores[0], nil
		}
		if err != nil {
			return err
		}
		own = append(own, ignore)
	}
	if len(own) > 0 {
		s.ignores = own
	}
	return nil
}

// readIgnore reads an ignore list. If the file does not exist, it returns an empty list and fs.ErrNotExist.
func readIgnore(dir, name string) (*patternmatcher.PatternMatcher, error) {
	text, missing := readText(dir, name)
	if missing != nil && !errors.Is(missing, fs.ErrNotExist) {
		return nil, fmt.Errorf("read %s: %w", name, missing)
	}
	m, err := parseIgnore(name, text)
	return m, cmp.Or(err, missing)
}

func parseIgnore(name string, text []byte) (*patternmatcher.PatternMatcher, error) {
	patterns, err := ignorefile.ReadAll(bytes.NewReader(text))
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", name, err)
	}
	m, err := patternmatcher.New(patterns)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", name, err)
	}
	return m, nil
}

// readText is readInside for texts, which PowerShell writes as UTF-16.
func readText(dir, name string) ([]byte, error) {
	text, err := readInside(dir, name)
	return textfile.Decode(text), err
}

// textMax limits the files that are read whole. It is the limit of BuildKit for a Dockerfile.
const textMax = 16 * api.MiB

// readInside reads a file in a directory that may be untrusted. It refuses a link that leads out of the directory, for
// example to a private key of the user.
func readInside(dir, name string) ([]byte, error) {
	f, err := os.OpenInRoot(dir, name)
	if err != nil {
		if info, e := os.Lstat(filepath.Join(dir, name)); e == nil && info.Mode()&fs.ModeSymlink != 0 &&
			!errors.Is(err, fs.ErrNotExist) {
			return nil, api.Errorf(api.CodeInvalid,
				"%s is a link that leads out of the directory; put the file itself there: %w", name, err)
		}
		return nil, err
	}
	defer f.Close()
	return textfile.ReadAll(f, textMax)
}

// digest packs the source to compute its digest. Files with the same content and modification time have the same
// digest, whoever owns them.
func (s *source) digest(ctx context.Context) (packed, error) {
	sum, kept := sha256.New(), &spool{max: s.spoolMax}
	p, err := s.pack(ctx, io.MultiWriter(sum, kept))
	p.digest, p.archive = "sha256:"+hex.EncodeToString(sum.Sum(nil)), kept.data
	return p, err
}

// spool keeps what is written to it, or nothing if that is more than max bytes.
type spool struct {
	data []byte
	max  int
	over bool
}

// Write implements io.Writer.
func (s *spool) Write(p []byte) (int, error) {
	if s.over = s.over || len(s.data)+len(p) > s.max; s.over {
		s.data = nil
	} else {
		s.data = append(s.data, p...)
	}
	return len(p), nil
}

// reader returns the archive that digest described. If it was not kept, the source is packed again while the caller
// reads. The caller must read to the end or close it.
func (s *source) reader(ctx context.Context, p packed) io.ReadCloser {
	if p.archive != nil {
		return io.NopCloser(bytes.NewReader(p.archive))
	}
	r, w := io.Pipe()
	go func() {
		_, err := s.pack(ctx, w)
		w.CloseWithError(err) // nil means EOF; closing the reader stops pack
	}()
	return r
}

// walk calls see with each entry that is sent, in the order of their names.
func (s *source) walk(ctx context.Context, see func(entry) error) error {
	dirs := map[string][]patternmatcher.MatchInfo{}
	return filepath.WalkDir(s.dir, func(file string, d fs.DirEntry, err error) error {
		if err == nil {
			err = ctx.Err()
		}
		if err != nil {
			return err
		}
		rel, err := filepath.Rel(s.dir, file)
		if err != nil || rel == "." {
			return err
		}
		rel = filepath.ToSlash(rel)
		skip, err := s.skips(rel, d, dirs)
		if skip || err != nil {
			return err
		}
		return see(entry{d, file, rel})
	})
}

// skips reports whether a path is left out. With fs.SkipDir, everything below it is left out too. dirs holds the match
// results of the parent directories, as in BuildKit.
func (s *source) skips(rel string, d fs.DirEntry, dirs map[string][]patternmatcher.MatchInfo) (bool, error) {
	if s.neverSent(rel, d) {
		if d.IsDir() {
			return true, fs.SkipDir
		}
		return true, nil
	}
	ignored, above, info := true, dirs[path.Dir(rel)], make([]patternmatcher.MatchInfo, len(s.ignores))
	for i, m := range s.ignores {
		var parent patternmatcher.MatchInfo
		if above != nil {
			parent = above[i]
		}
		one, result, err := m.MatchesUsingParentResults(rel, parent)
		if err != nil {
			return false, fmt.Errorf("%s: %w", ignoreFile, err)
		}
		ignored, info[i] = ignored && one, result
	}
	if d.IsDir() {
		dirs[rel] = info
	}
	omitted := slices.ContainsFunc(s.omit, func(path string) bool { return within(rel, path) })
	if !ignored && !omitted || s.keep[rel] {
		return false, nil
	}
	if d.IsDir() && !s.keepsBelow(rel) && (omitted || !s.mayReinclude(rel)) {
		return true, fs.SkipDir
	}
	return true, nil
}

// patterns returns the patterns of all ignore lists.
func (s *source) patterns() (all []*patternmatcher.Pattern) {
	for _, m := range s.ignores {
		all = append(all, m.Patterns()...)
	}
	return all
}

// mayReinclude reports whether a pattern like "!dir/file" may include something below an ignored directory again.
func (s *source) mayReinclude(dir string) bool {
	for _, p := range s.patterns() {
		if !p.Exclusion() {
			continue
		}
		fixed, _, wild := strings.Cut(filepath.ToSlash(p.String()), "*")
		if i := strings.IndexAny(fixed, `?[\`); i >= 0 {
			fixed, wild = fixed[:i], true
		}
		if strings.HasPrefix(fixed+"/", dir+"/") || wild && strings.HasPrefix(dir+"/", fixed) {
			return true
		}
	}
	return false
}

func (s *source) keepsBelow(dir string) bool {
	for path := range s.keep {
		if len(path) > len(dir) && path[:len(dir)+1] == dir+"/" {
			return true
		}
	}
	return false
}

// AddFile adds one file, link or directory, and returns its header. Sockets, pipes and devices are left out.
func AddFile(t *tar.Writer, file, name string, d fs.DirEntry) (tar.Header, error) {
	info, err := d.Info()
	if err != nil {
		return tar.Header{}, err
	}
	if hasModes {
		return addFile(t, file, name, info, nil)
	}
	return addFile(t, file, name, info, &modes{})
}

func addFile(t *tar.Writer, file, name string, info fs.FileInfo, m *modes) (h tar.Header, err error) {
	mode := m.mode(file, info)
	// The owner of a file is left out, because it says nothing about the file. The modification time matters: make,
	// cargo and browser caches use it when the file is in the image.
	h = tar.Header{Name: name, Mode: int64(m.perm(file, name, mode)), ModTime: info.ModTime().Truncate(time.Second)}
	switch {
	case mode.IsRegular():
		h.Typeflag, h.Size = tar.TypeReg, info.Size()
	case mode.IsDir():
		h.Typeflag, h.Name, h.ModTime = tar.TypeDir, name+"/", time.Time{} // it changes with each new file
	case mode&fs.ModeSymlink != 0:
		h.Typeflag = tar.TypeSymlink
		if h.Linkname, err = os.Readlink(file); err != nil {
			return h, err
		}
		h.Linkname = filepath.ToSlash(h.Linkname)
	default:
		return h, nil
	}
	if err := m.restoreLink(&h, file); err != nil {
		return h, err
	}
	if err := t.WriteHeader(&h); err != nil || h.Typeflag != tar.TypeReg {
		return h, err
	}
	return h, copyFile(t, file, h.Size)
}

// copyFile copies exactly size bytes.
func copyFile(t io.Writer, path string, size int64) error {
	// Go would set this flag and clear it again, with four system calls for each file.
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	n, err := io.Copy(t, io.LimitReader(f, size))
	if err == nil && n < size {
		return fmt.Errorf("%s became shorter while it was read; try again", path)
	}
	return err
}
