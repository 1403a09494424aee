package dotenv

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"slipway/api/pattern"
)

// ParseInput is Parse for variables that a user pipes in or pastes. It also reads a JSON object, and the output of
// `heroku config -s`.
func ParseInput(input string) (env map[string]string, notes []string, err error) {
	text := decode(input)
	if strings.HasPrefix(strings.TrimSpace(text), "{") {
		env, err = parseJSON(text)
		return env, nil, err
	}
	if env, notes, err = Parse(input); err != nil {
		return nil, nil, err
	}
	// Heroku doubles a backslash in single quotes, where all other tools take it literally.
	meant, differs := asHerokuMeans(text, env)
	switch {
	case differs == 0:
		return env, notes, nil
	case onlyHerokuEscapes.MatchString(text):
		return meant, notes, nil
	}
	return nil, nil, fmt.Errorf(`line %d: \\ in single quotes is one backslash for Heroku and two for other tools; `+
		`use heroku config --json, or use double quotes and write \\ for each backslash`, differs)
}

// parseJSON reads an object whose values are strings.
func parseJSON(text string) (map[string]string, error) {
	var object map[string]jsontext.Value
	if err := json.Unmarshal([]byte(text), &object); err != nil {
		at, problem := len(text), "is not valid JSON" // the library's message would quote part of a value
		if syntax, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
			at = min(at, int(syntax.ByteOffset))
		}
		if errors.Is(err, jsontext.ErrDuplicateName) {
			problem = "repeats a name"
		}
		return nil, fmt.Errorf(`line %d %s; give one object such as {"NAME": "VALUE"}`,
			1+strings.Count(text[:at], "\n"), problem)
	}
	env := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(object)) {
		var value string
		if object[name].Kind() != '"' || json.Unmarshal(object[name], &value) != nil {
			return nil, fmt.Errorf("the value of %.100q is not a string; put it in quotes", name)
		}
		env[name] = value
	}
	return env, nil
}

// asHerokuMeans returns the variables that make `heroku config -s` print exactly this text, and the first line whose
// value differs from that in env. The line is 0 if none differs, or if Heroku would not print the text.
func asHerokuMeans(text string, env map[string]string) (meant map[string]string, differs int) {
	meant = map[string]string{}
	for i, line := range strings.Split(strings.TrimRight(text, "\n"), "\n") {
		name, written, _ := strings.Cut(line, "=")
		value, known := env[name]
		if strings.HasPrefix(written, "'") {
			value = strings.ReplaceAll(value, `\\`, `\`)
		}
		if !known || quoteAsHeroku(value) != written {
			return nil, 0
		}
		meant[name] = value
		if differs == 0 && value != env[name] {
			differs = i + 1
		}
	}
	return meant, differs
}

var (
	herokuQuotes  = pattern.New("[\\s\\v\\p{Z}\\x{FEFF}!-$&-*,:-@\\[-^`{-}]")
	herokuEscaper = strings.NewReplacer(`"`, `\"`, `\`, `\\`, "$", `\$`, "`", "\\`", "!", `\!`, "\n", `\n`)
	// onlyHerokuEscapes matches a value with \! in double quotes. A shell would keep that backslash.
	onlyHerokuEscapes = pattern.New(`(?m)^[^=\n]+=".*!`)
)

func quoteAsHeroku(value string) string {
	switch {
	case strings.ContainsAny(value, "'\n"):
		return `"` + herokuEscaper.Replace(value) + `"`
	case herokuQuotes.MatchString(value):
		return "'" + strings.ReplaceAll(value, `\`, `\\`) + "'"
	}
	return value
}
