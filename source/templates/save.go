package templates

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"slipway/api"
	"slipway/api/pattern"
)

// EditAdvice tells a user how to change a template that cannot be installed as it is.
func EditAdvice(name string) string {
	return "to edit the template first, save it as a Compose file: slipway apps templates install " + name + " --save DIRECTORY"
}

// Save writes the Compose file and its variables into a directory, which must be new or empty.
func (p *Project) Save(dir string) error {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		err = os.MkdirAll(dir, 0o755)
	}
	if err != nil {
		return api.Errorf(api.CodeInvalid, "save the template: %w", err)
	}
	if len(entries) > 0 {
		return api.Errorf(api.CodeConflict, "%s is not empty; name a new directory", dir)
	}
	files := map[string]string{"compose.yaml": p.Compose, ".env": p.envFile(), ".gitignore": ".env\n"}
	for name, text := range files {
		err = errors.Join(err, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	if err == nil {
		return nil
	}
	for name := range files {
		_ = os.Remove(filepath.Join(dir, name)) // it may not have been written
	}
	return fmt.Errorf("save the template: %w", err)
}

// envFile returns the variables in the syntax of Compose's .env files.
func (p *Project) envFile() string {
	quote := strings.NewReplacer(`\`, `\\`, `"`, `\"`, "$", "$$", "\n", `\n`, "\r", `\r`)
	var b strings.Builder
	for _, name := range slices.Sorted(maps.Keys(p.Env)) {
		if envName.MatchString(name) {
			fmt.Fprintf(&b, "%s=\"%s\"\n", name, quote.Replace(p.Env[name]))
		}
	}
	return b.String()
}

// envName matches the names that a .env file can hold.
var envName = pattern.New(`^[\w.\[\]-]+$`)
