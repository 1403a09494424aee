package upload

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"slipway/api"
	"slipway/source/uploads"
)

func TestMain(m *testing.M) {
	Child()
	os.Exit(m.Run())
}

// uploaded returns an upload with files, which are given as names and texts.
func uploaded(t *testing.T, files ...string) uploads.Upload {
	u := uploads.Upload{App: "shop", Dir: filepath.Join(t.TempDir(), "source"),
		Earlier:  func() (string, map[string]string, error) { return "", map[string]string{"GIVEN": "by-the-user"}, nil },
		Manifest: func() (api.ManifestInfo, error) { return api.ManifestInfo{}, nil }}
	for i := 0; i < len(files); i += 2 {
		write(t, filepath.Join(u.Dir, files[i]), files[i+1])
	}
	return u
}

func write(t *testing.T, file, text string) {
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

const web = "services:\n  web:\n    image: shop:1\n"

func TestComposeFilesAreRead(t *testing.T) {
	src, err := Read(t.Context(), uploaded(t, ".env", "OWN=from-the-file",
		"compose.yaml", web+"    environment: [A=$OWN, \"B=${GIVEN:?}\"]\n    ports: [\"2222:22\"]\n"))
	if err != nil {
		t.Fatal(err)
	}
	if src.Set["OWN"] != "from-the-file" || !strings.Contains(src.Manifest, "shop:1") ||
		!strings.Contains(fmt.Sprint(src.Notes), "port 22") {
		t.Errorf("the source is %+v", src)
	}
}

// TestAChangedEnvFileIsNeverIgnored: an upload or a commit has no checkout, so the app remembers its env files.
func TestAChangedEnvFileIsNeverIgnored(t *testing.T) {
	for _, c := range []struct {
		name      string
		committed bool
		app, file string // the values after both were "leaked"
		want      string // "" for a refusal
	}{
		{"a commit changes it", true, "leaked", "rotated", "rotated"},
		{"an upload may be stale", false, "leaked", "rotated", ""},
		{"the app has changed, and a commit has not", true, "own", "leaked", "own"},
		{"the app has changed, and an upload has not", false, "own", "leaked", "own"},
		{"both have changed", true, "own", "rotated", ""},
		{"both have the new value", false, "rotated", "rotated", "rotated"},
	} {
		t.Run(c.name, func(t *testing.T) {
			env := map[string]string{}
			deploy := func(value string) error {
				u := uploaded(t, ".env", "PASSWORD="+value, "compose.yaml", web+"    environment: [A=$PASSWORD]\n")
				u.Committed = c.committed
				u.Earlier = func() (string, map[string]string, error) { return "", env, nil }
				src, err := Read(t.Context(), u)
				if err == nil {
					maps.Copy(env, src.Set)
				}
				return err
			}
			if err := deploy("leaked"); err != nil {
				t.Fatal(err)
			}
			env["PASSWORD"] = c.app
			err := deploy(c.file)
			if c.want == "" && (api.CodeOf(err) != api.CodeConflict || !strings.Contains(err.Error(), "PASSWORD")) {
				t.Errorf("want a refusal that names the variable, got: %v", err)
			}
			if c.want != "" && (err != nil || env["PASSWORD"] != c.want) {
				t.Errorf("the value is %q, want %q; the error is: %v", env["PASSWORD"], c.want, err)
			}
		})
	}
}

func TestMistakesAreThoseOfTheUpload(t *testing.T) {
	for name, want := range map[string]string{"README.md": "has no slipway.yml", "slipway.yml": "slipway.yml: ",
		"compose.yaml": "compose.yaml:"} {
		u := uploaded(t, name, "services:\n  web:\n    image: [shop]\n")
		_, err := Read(t.Context(), u)
		if api.CodeOf(err) != api.CodeInvalid || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), u.Dir) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestComposeFilesReadNothingOfTheServer: neither the result nor an error has a file or a variable of the server.
func TestComposeFilesReadNothingOfTheServer(t *testing.T) {
	const secret = "swordfish"
	t.Setenv("OF_THE_SERVER", secret)
	server := t.TempDir()
	write(t, filepath.Join(server, "vars"), "KEY="+secret+"\n")
	write(t, filepath.Join(server, "text"), secret+" is no line of variables!\n")
	write(t, filepath.Join(server, "other.yaml"), "services:\n  other:\n    image: "+secret+"\n")
	for _, text := range []string{
		web + "    environment: [OF_THE_SERVER, \"A=${OF_THE_SERVER}\"]\n",
		web + "    secrets: [s]\nsecrets: {s: {environment: OF_THE_SERVER}}\n",
		web + "    env_file: SERVER/vars\n",
		web + "    env_file: link/vars\n",
		web + "    label_file: SERVER/vars\n",
		web + "    volumes: [SERVER/vars:/vars]\n",
		web + "    secrets: [s]\nsecrets: {s: {file: SERVER/vars}}\n",
		web + "    configs: [c]\nconfigs: {c: {file: link/vars}}\n",
		web + "  two:\n    extends: {file: SERVER/other.yaml, service: other}\n",
		web + "include: [SERVER/other.yaml]\n",
		web + "include: [link/other.yaml]\n",
		web + "include: [{path: own.yaml, env_file: SERVER/vars}]\n",
		web + "---\ninclude: [{path: own.yaml, env_file: SERVER/text}]\n",
		web + "---\ninclude: [{path: own.yaml, env_file: SERVER/vars}]\n",
	} {
		for _, absolute := range []bool{true, false} {
			u := uploaded(t, "own.yaml", "services:\n  own:\n    image: own:1\n    environment: [KEY, \"B=${KEY}\"]\n")
			path := server
			if !absolute {
				path, _ = filepath.Rel(u.Dir, server) // both are absolute
			}
			write(t, filepath.Join(u.Dir, "compose.yaml"), strings.ReplaceAll(text, "SERVER/", path+"/"))
			if err := os.Symlink(path, filepath.Join(u.Dir, "link")); err != nil {
				t.Fatal(err)
			}
			src, err := Read(t.Context(), u)
			if said := fmt.Sprintf("%+v %v", src, err); strings.Contains(said, secret) || strings.Contains(said, "was not read") {
				t.Errorf("%s\nleads to %s", text, said)
			}
		}
	}
}

func TestIgnoreListsHaveLimits(t *testing.T) {
	for _, name := range []string{".dockerignore", "web/Dockerfile.dockerignore", "linked"} {
		for text, want := range map[string]string{
			strings.Repeat("# no pattern\na\n", patternsMax): "",
			strings.Repeat("a\n", patternsMax+1):             "more than 1000 patterns",
			strings.Repeat("#", int(ignoreMax)+1):            "larger than 64 KiB",
		} {
			u := uploaded(t, "slipway.yml", web, name, text)
			if err := os.Symlink("linked", filepath.Join(u.Dir, "Other.dockerignore")); err != nil {
				t.Fatal(err)
			}
			_, err := Read(t.Context(), u)
			if (err == nil) != (want == "") ||
				err != nil && (api.CodeOf(err) != api.CodeInvalid || !strings.Contains(err.Error(), want)) {
				t.Errorf("%s: error %v, want %q", name, err, want)
			}
		}
	}
}

func TestAWrittenDirectoryKeepsItsData(t *testing.T) {
	const mount = web + "    volumes: [./wp-content:/var/www/html/wp-content]\n"
	u := uploaded(t, "compose.yaml", mount, "wp-content/index.php", "<?php")
	if src, err := Read(t.Context(), u); err != nil || !strings.Contains(src.Manifest, "sync: files") {
		t.Errorf("%+v: %v", src, err)
	}
}

func TestAnUploadKeepsItsSecretsOutOfTheImage(t *testing.T) {
	u := uploaded(t, "slipway.yml", "services: {web: {build: .}}", "Dockerfile", "FROM a\nCOPY . /w/\n", ".env", "KEY=hunter22")
	if _, err := Read(t.Context(), u); api.CodeOf(err) != api.CodeInvalid || !strings.Contains(err.Error(), "add !.env") {
		t.Errorf("a file that the Dockerfile copies: %v", err)
	}
	write(t, filepath.Join(u.Dir, "Dockerfile"), "FROM a\nCOPY src /w/\n")
	if m, err := read(t.Context(), u); err != nil || fmt.Sprint(m.Withheld.Omitted) != "[.env]" {
		t.Errorf("a file that it does not copy: %+v, %v", m.Withheld, err)
	}
	u.Committed = true
	if m, err := read(t.Context(), u); err != nil || len(m.Withheld.Omitted) > 0 {
		t.Errorf("a commit: %+v, %v", m.Withheld, err)
	}
}
