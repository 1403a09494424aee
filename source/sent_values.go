package source

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"

	"slipway/manifest"
	"slipway/source/compose"
)

// sentValues has a short hash of each value in the env files of an upload or a pushed commit, by the name of its
// variable. Those have no checkout that could remember them, so the app does, in a variable. There the record is
// encrypted, and is rolled back with the values.
type sentValues map[string]string

// parseSentValues reads the record in an app's variables.
func parseSentValues(env map[string]string) sentValues {
	sent := sentValues{}
	for pair := range strings.FieldsSeq(env[manifest.EnvFileHashes]) {
		name, hash, _ := strings.Cut(pair, ":")
		sent[name] = hash
	}
	return sent
}

func (s sentValues) String() string {
	var pairs []string
	for _, name := range slices.Sorted(maps.Keys(s)) {
		pairs = append(pairs, name+":"+s[name])
	}
	return strings.Join(pairs, " ")
}

func hashSent(name, value string) string {
	return fmt.Sprintf("%.6x", sha256.Sum256([]byte(name+"="+value)))
}

// had implements compose.Options.Had.
func (s sentValues) had(name, value string) (same, known bool) {
	hash, known := s[name]
	return hash == hashSent(name, value), known
}

// rememberSent adds the new record to the variables that a source sets. A commit follows the one before it, so its
// changed values are newer. An upload may be anybody's stale folder, so its changed values become conflicts.
func rememberSent(app *compose.App, env map[string]string, committed bool) {
	if len(app.Secret) == 0 {
		return
	}
	sent := parseSentValues(env)
	for _, name := range slices.Sorted(maps.Keys(app.Offered)) {
		if _, isVariable := app.Env[name]; !isVariable {
			continue
		}
		sent[name] = hashSent(name, app.Offered[name])
		_, has := env[name]
		if value, sets := app.Set[name]; sets && has && value == app.Offered[name] && !committed {
			app.Conflicts = append(app.Conflicts, name)
		}
	}
	if record := sent.String(); record != env[manifest.EnvFileHashes] {
		app.Set[manifest.EnvFileHashes] = record
	}
}
