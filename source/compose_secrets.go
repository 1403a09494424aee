package source

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"slipway/internal/dotenv"
	"slipway/manifest"
	"slipway/source/secretfiles"
)

// variableFiles returns the files whose content the Compose files turn into variables of the app.
func (m ManifestFile) variableFiles() []string {
	if m.Compose == nil {
		return nil
	}
	return m.Compose.Secret
}

// replacesWithVariables reports whether some images can do without a file, because Compose delivers all that is in it.
func (m ManifestFile) replacesWithVariables(s *source, name string, exposed []exposedFile) bool {
	if !slices.Contains(m.variableFiles(), name) {
		return false
	}
	text, err := readInside(s.dir, name)
	if err != nil {
		return false
	}
	isWholeFile := func(value string) bool { return strings.TrimSpace(value) == strings.TrimSpace(string(text)) }
	if slices.ContainsFunc(slices.Collect(maps.Values(m.Compose.Offered)), isWholeFile) {
		return true // a Compose secret, which services get as a mounted file
	}
	for variable := range dotenv.Skim(string(text)) {
		if slices.ContainsFunc(exposed, func(e exposedFile) bool { return !m.delivers(variable, &e.image.service) }) {
			return false
		}
	}
	return true
}

// delivers reports whether a service does not need to read a variable from a file in its image. That holds if the
// service gets the variable, or gets its value in another way, as a password in a URL. A variable for the pages that
// a framework builds must be a build argument.
func (m ManifestFile) delivers(variable string, s *manifest.Service) bool {
	if secretfiles.IsPublicVariable(variable) {
		return slices.ContainsFunc(s.Spec.Build.Args, func(arg string) bool {
			name, _, _ := strings.Cut(arg, "=")
			return name == variable
		})
	}
	if _, gets := s.Env[variable]; gets || strings.HasPrefix(variable, "COMPOSE_") {
		return true
	}
	return slices.Contains(m.Compose.Referenced, variable) && receives(s, m.Compose.Env[variable])
}

// receives reports whether a value is a whole word in a variable or in the command of a service.
func receives(s *manifest.Service, value string) bool {
	all := slices.AppendSeq(slices.Clone(s.Command), maps.Values(s.Env))
	found, _ := regexp.MatchString(`(^|\W)`+regexp.QuoteMeta(value)+`($|\W)`, strings.Join(all, "\n")) // false if not text
	return found
}
