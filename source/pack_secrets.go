package source

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/moby/patternmatcher"

	"slipway/api"
)

// isRackData reports whether a directory is the data directory of a rack. If only its owner may read it, what is
// visible from outside decides.
func isRackData(dir string) bool {
	return api.IsRackData(func(file string) bool {
		_, err := os.Lstat(filepath.Join(dir, file))
		if errors.Is(err, fs.ErrPermission) {
			_, err = os.Lstat(filepath.Join(dir, path.Dir(file)))
		}
		return err == nil
	})
}

// neverSent reports whether a path is never sent, whatever the ignore lists say. These are the data of a rack, because
// its tokens would end up in the image of an app, and, without keepGit, the Git repository, because it still contains
// files that were deleted long ago.
func (s *source) neverSent(rel string, d fs.DirEntry) bool {
	return d.Name() == ".git" && !s.keepGit || d.IsDir() && isRackData(filepath.Join(s.dir, rel))
}

// secretFiles are files that hold secrets, whatever their content: patterns for the end of a path.
var secretFiles = []string{
	".env", ".env.*", "id_rsa", "id_dsa", "id_ecdsa", "id_ed25519", "*.p12", "*.pfx", "master.key",
	".netrc", ".pgpass", ".git-credentials", ".aws/credentials", ".kube/config", ".docker/config.json", "*.tfstate",
	"admin.token", "keyring.json", // of a rack
}

// exampleFiles are exceptions from secretFiles: templates without real secrets.
var exampleFiles = []string{"*.example", "*.sample", "*.template", "*.dist"}

// keyFiles may contain a private key, for example the JSON file of a cloud service account.
var keyFiles = []string{"*.pem", "*.key", "*.json"}

// thirdPartyDirs are directories of third-party code, which often contain test keys.
var thirdPartyDirs = []string{"node_modules", "vendor", "site-packages"}

// looksSecret reports whether a file of a source looks like a secret.
func looksSecret(file, rel string) bool {
	secret := endsLike(secretFiles, rel)
	if !secret && !endsLike(keyFiles, rel) || endsLike(exampleFiles, rel) {
		return false
	}
	return !isThirdParty(rel) && (secret || holdsKey(file))
}

// isThirdParty reports whether a path is below one of thirdPartyDirs.
func isThirdParty(rel string) bool {
	return slices.ContainsFunc(strings.Split(rel, "/"), func(part string) bool {
		return slices.Contains(thirdPartyDirs, part)
	})
}

// endsLike reports whether the end of a path matches one of the patterns, which may begin or end with a star. It runs
// for each file of a source, and path.Match would take a sixth of the time of packing.
func endsLike(patterns []string, rel string) bool {
	base := path.Base(rel)
	return slices.ContainsFunc(patterns, func(p string) bool {
		if end, ok := strings.CutPrefix(p, "*"); ok {
			return strings.HasSuffix(base, end)
		}
		if start, ok := strings.CutSuffix(p, "*"); ok {
			return strings.HasPrefix(base, start)
		}
		above, ok := strings.CutSuffix(rel, p)
		return ok && (above == "" || strings.HasSuffix(above, "/"))
	})
}

// keySearchMax is how many bytes of a file are searched for a private key, which may follow its certificates.
const keySearchMax = 64 << 10

func holdsKey(file string) bool {
	f, err := os.Open(file)
	if err != nil {
		return false // packing it reports the error
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, keySearchMax))
	return err == nil && bytes.Contains(text, []byte("PRIVATE KEY-----"))
}

// includesByName reports whether .dockerignore includes a file by its name. A user who writes "!.env" knows that the
// file is sent.
func (s *source) includesByName(rel string) bool {
	return slices.ContainsFunc(s.patterns(), func(p *patternmatcher.Pattern) bool {
		pattern := filepath.ToSlash(p.String())
		ok, _ := path.Match(pattern, rel) // patternmatcher has checked it
		return p.Exclusion() && (ok || pattern == "**/"+path.Base(rel))
	})
}

// filesNamed is how many files a warning lists by name.
const filesNamed = 5

// firstOf lists files for a warning.
func firstOf(files []string) string {
	shown := strings.Join(files[:min(len(files), filesNamed)], ", ")
	if more := len(files) - filesNamed; more > 0 {
		shown += " and " + count(more, "other file")
	}
	return oneLine(shown)
}

// tellSecrets warns about files that users may not want in an image.
func tellSecrets(s Terminal, files []string) {
	if len(files) == 0 {
		return
	}
	s.Say("warning: the source contains files that look secret: %s", firstOf(files))
	s.Say("To leave a file out, add it to %s; to keep it without this warning, add !%s there.", ignoreFile,
		oneLine(files[0]))
}
