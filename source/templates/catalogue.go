package templates

import (
	"encoding/json"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"
	"unicode"

	"slipway/api"
	"slipway/api/pattern"
	"slipway/internal/textfile"
)

// Dirs returns the directory in which a repository of each format has its templates.
func Dirs() map[api.TemplateFormat]string {
	return map[api.TemplateFormat]string{api.Dokploy: "blueprints", api.Coolify: "templates/compose"}
}

// The limits of a catalogue.
const (
	fileMax      = 256 << 10
	templatesMax = 5000
	catalogueMax = 64 << 20
)

// The files of a template of Dokploy.
const composeFile, settingsFile = "docker-compose.yml", "template.toml"

var validName = pattern.New(`^[A-Za-z0-9][\w.-]{0,80}$`)

// Read returns the templates in the directory of a catalogue, by name. One that cannot be read says why.
func Read(catalogue string, format api.TemplateFormat, dir fs.FS) (all []api.Template, err error) {
	entries, err := fs.ReadDir(dir, ".")
	size := 0
	for _, e := range entries {
		t, ok := readCoolify(dir, e)
		if format == api.Dokploy {
			t, ok = readDokploy(dir, e)
		}
		if !ok || !validName.MatchString(t.Name) {
			continue
		}
		for _, f := range t.Files {
			size += len(f.Text)
		}
		if len(all) == templatesMax || size > catalogueMax {
			return nil, api.Errorf(api.CodeInvalid, "it has more than %d templates or %s", templatesMax, api.Bytes(catalogueMax))
		}
		t.Name, t.Format, t.Description = catalogue+"/"+t.Name, format, line(t.Description, 300)
		t.Tags = t.Tags[:min(len(t.Tags), 20)]
		for i, tag := range t.Tags {
			t.Tags[i] = line(tag, 40)
		}
		if t.Refusal == "" {
			if _, err := convert(t, Options{}); err != nil {
				t.Refusal = line(err.Error(), 300)
			}
		}
		all = append(all, t)
	}
	return all, err
}

// line returns a text as one line of at most so many letters.
func line(text string, most int) string {
	isGap := func(r rune) bool { return !unicode.IsPrint(r) || r == ' ' }
	words := strings.FieldsFunc(strings.ToValidUTF8(text, "?"), isGap)
	letters := []rune(strings.Join(words, " "))
	return string(letters[:min(len(letters), most)])
}

// add adds a file to a template, or a refusal.
func add(t *api.Template, dir fs.FS, name string) {
	text, err := readFile(dir, name)
	switch {
	case err != nil:
		t.Refusal = "it has no " + path.Base(name)
	case len(text) > fileMax:
		t.Refusal = path.Base(name) + " is larger than " + api.Bytes(fileMax).String()
	default:
		text = strings.ReplaceAll(strings.ToValidUTF8(textfile.Decode(text), "?"), "\r\n", "\n")
		t.Files = append(t.Files, api.TemplateFile{Name: path.Base(name), Text: text})
	}
}

func readFile(dir fs.FS, name string) (string, error) {
	f, err := dir.Open(name)
	if err != nil {
		return "", err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, fileMax+1))
	return string(text), err
}

func readDokploy(dir fs.FS, e fs.DirEntry) (t api.Template, ok bool) {
	if !e.IsDir() {
		return t, false
	}
	var about struct {
		Description string
		Tags        []string
	}
	text, _ := readFile(dir, e.Name()+"/meta.json") // it need not describe itself
	_ = json.Unmarshal(textfile.Decode([]byte(text)), &about)
	t = api.Template{Name: e.Name(), Description: about.Description, Tags: about.Tags}
	add(&t, dir, e.Name()+"/"+composeFile)
	add(&t, dir, e.Name()+"/"+settingsFile)
	return t, true
}

var headerLine = pattern.New(`(?m)^# *(\w+): *(.*?) *$`)

// header returns a value from the comments with which a template of Coolify begins.
func header(text, key string) string {
	for _, m := range headerLine.FindAllStringSubmatch(text, 20) {
		if m[1] == key {
			return m[2]
		}
	}
	return ""
}

func readCoolify(dir fs.FS, e fs.DirEntry) (t api.Template, ok bool) {
	kind := path.Ext(e.Name())
	if !e.Type().IsRegular() || kind != ".yaml" && kind != ".yml" {
		return t, false
	}
	t.Name = strings.TrimSuffix(e.Name(), kind)
	add(&t, dir, e.Name())
	if len(t.Files) == 0 {
		return t, true
	}
	text := t.Files[0].Text
	t.Description = header(text, "slogan")
	t.Tags = strings.FieldsFunc(header(text, "category")+","+header(text, "tags"), func(r rune) bool { return r == ',' })
	return t, header(text, "ignore") != "true" // Coolify does not list these either
}

// Matches reports whether a template has all of some words in its name, description or tags.
func Matches(t *api.Template, words string) bool {
	text := strings.ToLower(t.Name + " " + t.Description + " " + strings.Join(t.Tags, " "))
	return !slices.ContainsFunc(strings.Fields(strings.ToLower(words)), func(w string) bool {
		return !strings.Contains(text, w)
	})
}
