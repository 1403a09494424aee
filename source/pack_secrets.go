package source

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"slipway/api"
	"slipway/source/gitfiles"
	"slipway/source/recipe"
	"slipway/source/secretfiles"
)

// Withheld lists the files of secrets that stay out of the archive.
type Withheld struct {
	// Omitted are not sent at all.
	Omitted []string
	// Emptied are sent without their content, because some programs insist on finding a .env file.
	Emptied []string
}

// ScreenSecrets decides what becomes of the files of secrets in r.Dir that git does not track. It withholds those that
// no build needs, and returns an error if an image would get one that nobody has asked for. It evaluates Dockerfiles,
// so a server must call it in the confined child.
func (m *ManifestFile) ScreenSecrets(ctx context.Context, t Terminal, r Request) error {
	if r.Compose.Pushed || r.Development && r.LocalRack { // git tracks all files, or they stay on this machine
		return nil
	}
	src, err := open(r.Dir, *m, r.BuildArgs)
	if err != nil || src == nil {
		return err
	}
	files, err := src.findSecrets(ctx, m.variableFiles())
	if err != nil || len(files) == 0 {
		return err
	}
	status, images := r.gitStatus(ctx, t), src.imagesOf(*m, r)
	var refused []exposedFile
	for _, f := range files {
		if secretfiles.BelongsToProject(f.name, status(f.name)) {
			continue
		}
		switch fate, exposed := f.fateIn(images); {
		case fate == recipe.Unused:
			m.Withheld.Omitted = append(m.Withheld.Omitted, f.name)
		case len(exposed) == 0:
		case !src.keep[f.name] && m.replacesWithVariables(src, f.name, exposed):
			m.Withheld.Emptied = append(m.Withheld.Emptied, f.name)
		case !src.keep[f.name] && secretfiles.IsEnvFile(f.name) && allDerived(exposed):
			m.Withheld.Omitted = append(m.Withheld.Omitted, f.name) // a derived build takes variables from the app
		default:
			refused = append(refused, exposed...)
		}
	}
	return src.refuse(refused)
}

// gitStatus returns what git thinks of the files of the source. A server never runs git on an upload.
func (r Request) gitStatus(ctx context.Context, t Terminal) gitfiles.Lookup {
	if !r.local() {
		return gitfiles.FromRules(gitfiles.ReaderOf(r.Dir))
	}
	return checkoutStatus(ctx, t, r.Dir)
}

// secretFile is a file of the source that holds secrets.
type secretFile struct {
	name string
	// aliases are the names that it has through links.
	aliases []string
}

// findSecrets returns the files of secrets that would be sent. known are such files, whatever their names.
func (s *source) findSecrets(ctx context.Context, known []string) (files []secretFile, err error) {
	var links []entry
	err = s.walk(ctx, func(e entry) error {
		switch {
		case e.IsDir() && secretfiles.IsThirdParty(e.Name()):
			return fs.SkipDir
		case e.Type()&fs.ModeSymlink != 0:
			links = append(links, e)
		case e.Type().IsRegular() && holdsSecrets(e, slices.Contains(known, e.rel)):
			files = append(files, secretFile{name: e.rel})
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("read the source: %w", err)
	}
	for i := range files {
		files[i].aliases = s.aliasesOf(files[i].name, links)
	}
	return files, nil
}

func holdsSecrets(e entry, known bool) bool {
	if !secretfiles.MayHoldSecrets(e.rel) {
		return known
	}
	f, err := os.Open(e.file)
	if err != nil {
		return false // packing the file reports the error
	}
	defer f.Close()
	return known && !secretfiles.IsEnvFile(e.rel) || secretfiles.HoldsSecrets(e.rel, f)
}

// aliasesOf returns the names under which some links lead to a file.
func (s *source) aliasesOf(name string, links []entry) (aliases []string) {
	file := filepath.Join(s.dir, name)
	for _, link := range links {
		target, err := filepath.EvalSymlinks(link.file)
		rest, isBelow := strings.CutPrefix(file, target)
		if err == nil && isBelow && (rest == "" || rest[0] == filepath.Separator) {
			aliases = append(aliases, link.rel+filepath.ToSlash(rest))
		}
	}
	return aliases
}

// exposedFile is a file of secrets that an image would get although nobody has asked for that.
type exposedFile struct {
	name  string
	image *image
}

// fateIn returns the most that any image does with the file, and the images that would get it unasked.
func (f secretFile) fateIn(images []*image) (most recipe.Fate, exposed []exposedFile) {
	for _, i := range images {
		fate := i.fateOf(f.name)
		for _, alias := range f.aliases { // COPY follows a link that it names, and copies any other as a link
			fate = max(fate, min(i.fateOf(alias), recipe.BuildOnly))
		}
		most = max(most, fate)
		if fate == recipe.Swept {
			exposed = append(exposed, exposedFile{f.name, i})
		}
	}
	return most, exposed
}

func allDerived(exposed []exposedFile) bool {
	return !slices.ContainsFunc(exposed, func(e exposedFile) bool { return !e.image.derived })
}

// refuse returns the error for exposed files, with the lines that decide the first of them; nil if there are none.
func (s *source) refuse(exposed []exposedFile) error {
	if len(exposed) == 0 {
		return nil
	}
	var names []string
	for _, e := range exposed {
		names = append(names, e.name)
	}
	first, names := exposed[0], slices.Compact(names)
	which, each := "a file of secrets that is not in git", ""
	if len(names) > 1 {
		which, each = "files of secrets that are not in git", "; do the same for each of the others"
	}
	line, list := oneLine(ignorePattern(first.image.relative(first.name))), first.image.ignoreFile
	text := fmt.Sprintf("nothing was built, because %s would copy %s into the image: %s\n"+
		"To leave %s out, add the line %s at the end of %s; to keep it in the image, add !%[5]s%[7]s",
		first.image.builder(), which, firstOf(names), oneLine(first.name), line, oneLine(list), each)
	if held, ok := s.held[list]; ok {
		text += fmt.Sprintf("\nA new %s replaces the list that Slipway has derived, so begin it with these lines: %s", list,
			oneLine(strings.TrimSpace(held)))
	}
	return api.Errorf(api.CodeInvalid, "%s", text)
}

// ignorePattern returns the pattern of an ignore list that matches one file.
var ignorePattern = strings.NewReplacer("[", "[[]", "*", "[*]", "?", "[?]").Replace

// withhold applies the result of ScreenSecrets.
func (s *source) withhold(w Withheld) {
	s.omit = slices.Concat(s.omit, w.Omitted, w.Emptied)
	if s.held == nil {
		s.held = map[string]string{}
	}
	for _, name := range w.Emptied {
		s.held[name] = ""
	}
}

// filesNamed is how many files a message lists by name.
const filesNamed = 5

// firstOf lists files for a message.
func firstOf(files []string) string {
	shown := strings.Join(files[:min(len(files), filesNamed)], ", ")
	if more := len(files) - filesNamed; more > 0 {
		shown += " and " + count(more, "other file")
	}
	return oneLine(shown)
}
