package releases

import (
	"archive/tar"
	"cmp"
	"context"
	"errors"
	"io"
	"path"
	"regexp"
	"slices"
	"strings"

	"slipway/api"
	"slipway/internal/textfile"
)

// dockerfileMax is the size of the largest Dockerfile that builders read.
const dockerfileMax = 2 << 20

// SeeEntry reads one entry of a source.
type SeeEntry = func(*tar.Header, io.Reader) error

// WalkSource calls see for each entry of a stored source.
type WalkSource func(ctx context.Context, digest string, see SeeEntry) error

// errAllFound ends the walk through a source, whose rest may be large.
var errAllFound = errors.New("all Dockerfiles are found")

// Dockerfiles returns the text of all Dockerfiles of a build; "" if it has none.
func Dockerfiles(ctx context.Context, walk WalkSource, b *api.Build) (string, error) {
	wanted := map[string]bool{} // in lower case, because builders also accept "dockerfile"
	for _, spec := range b.Services {
		if spec.Build != nil {
			wanted[strings.ToLower(path.Join(spec.Build.Path, cmp.Or(spec.Build.Dockerfile, "Dockerfile")))] = true
		}
	}
	if len(wanted) == 0 {
		return "", nil
	}
	var texts []string
	err := walk(ctx, b.Source, func(h *tar.Header, content io.Reader) error {
		if h.Typeflag != tar.TypeReg || !wanted[strings.ToLower(path.Clean(h.Name))] {
			return nil
		}
		text, err := io.ReadAll(textfile.NewReader(io.LimitReader(content, dockerfileMax)))
		texts = append(texts, string(text))
		if err == nil && len(texts) == len(wanted) {
			return errAllFound
		}
		return err
	})
	if errors.Is(err, errAllFound) {
		err = nil
	} else if err == nil {
		err = api.Errorf(api.CodeInvalid, "the source of build %s lacks a Dockerfile", b.ID)
	}
	return strings.Join(texts, "\n"), err
}

var (
	continuation = regexp.MustCompile(`\\[ \t]*\r?\n`)
	argLine      = regexp.MustCompile(`(?im)^[ \t]*ARG[ \t](.*)`)
	// assignment matches NAME=value and NAME: value in a manifest, if the value has a variable.
	assignment = regexp.MustCompile(`(\w+)["']?(?:=|: +)([^\s,\[{]*\$[^,\n]*)`)
	reference  = regexp.MustCompile(`\$\{?(\w+)`)
)

// Arguments returns the variables that can change an image: those that Dockerfiles declare with ARG, and those that a
// manifest assigns to such an argument. Mounted secrets do not count, because the build cache ignores their values.
func Arguments(dockerfiles, manifest string) []string {
	declared := map[string]bool{}
	var names []string
	for _, line := range argLine.FindAllStringSubmatch(continuation.ReplaceAllString(dockerfiles, " "), -1) {
		for word := range strings.FieldsSeq(line[1]) {
			name, _, _ := strings.Cut(word, "=")
			declared[name] = true
			names = append(names, strings.Clone(name)) // callers keep the names, but not the text
		}
	}
	for _, a := range assignment.FindAllStringSubmatch(manifest, -1) {
		for _, r := range reference.FindAllStringSubmatch(a[2], -1) {
			if declared[a[1]] {
				names = append(names, r[1])
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
