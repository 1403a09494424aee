package values

import (
	"strconv"
	"strings"

	"slipway/api/pattern"
)

var (
	wholeNumber = pattern.New(`^[-+]?(0x[0-9a-fA-F]+|0b[01]+|0o?[0-7]+|[0-9]+)$`)
	fraction    = pattern.New(`^[-+]?([0-9]+\.[0-9]*|\.[0-9]+)([eE][-+]?[0-9]+)?$|^[-+]?[0-9]+[eE][-+]?[0-9]+$`)
)

// YAML11 returns a scalar without quotes as Convox reads it: booleans become "true" or "false", and numbers are
// reformatted.
func YAML11(text string) string {
	switch GoType(text) {
	case "bool":
		value, _ := ParseFlag(text)
		return strconv.FormatBool(value)
	case "int":
		if v, err := strconv.ParseInt(digits(text), 0, 64); err == nil {
			return strconv.FormatInt(v, 10)
		}
	case "float64":
		if v, err := strconv.ParseFloat(digits(text), 64); err == nil {
			return strconv.FormatFloat(v, 'g', -1, 64)
		}
	}
	return text
}

// GoType returns the Go type that a YAML 1.1 decoder gives a scalar without quotes.
func GoType(text string) string {
	if _, ok := ParseFlag(text); ok {
		return "bool"
	}
	switch {
	case wholeNumber.MatchString(digits(text)):
		return "int"
	case fraction.MatchString(digits(text)):
		return "float64"
	}
	return "string"
}

// IsFraction reports whether a text is a number with a point or an exponent.
func IsFraction(text string) bool { return fraction.MatchString(text) }

// digits removes the underscores that YAML 1.1 allows in numbers.
func digits(s string) string {
	if s == "" || !strings.ContainsRune("+-.0123456789", rune(s[0])) {
		return s
	}
	return strings.ReplaceAll(s, "_", "")
}
