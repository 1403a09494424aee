package rackfile

import (
	"fmt"
	"reflect"
	"strings"
	"time"

	"slipway/api"
)

// Size is an amount of bytes, written as 8GiB.
type Size api.Bytes

// Example describes the text of a size.
func (Size) Example() string { return "a size with its unit, such as 8GiB" }

// MarshalText implements encoding.TextMarshaler. It does not round.
func (s Size) MarshalText() ([]byte, error) {
	n, unit := int64(s), "B"
	for _, larger := range []string{"KiB", "MiB", "GiB", "TiB"} {
		if n == 0 || n%1024 != 0 {
			break
		}
		n, unit = n/1024, larger
	}
	return fmt.Append(nil, n, unit), nil
}

// UnmarshalText implements encoding.TextUnmarshaler.
func (s *Size) UnmarshalText(text []byte) error {
	size, err := api.ParseSize(string(text), api.MiB)
	*s = Size(size)
	if err != nil {
		return api.Errorf(api.CodeInvalid, "%.40q is not %s", text, s.Example())
	}
	return nil
}

// Span is a length of time, written as 30m.
type Span time.Duration

// Example describes the text of a span.
func (Span) Example() string { return "a time with its unit, such as 90s, 30m or 7d" }

// MarshalText implements encoding.TextMarshaler.
func (s Span) MarshalText() ([]byte, error) {
	text := time.Duration(s).String()
	for _, zero := range []string{"m0s", "h0m"} {
		if strings.HasSuffix(text, zero) {
			text = text[:len(text)-len("0s")]
		}
	}
	return []byte(text), nil
}

// UnmarshalText implements encoding.TextUnmarshaler.
func (s *Span) UnmarshalText(text []byte) error {
	span, err := api.ParseDuration(string(text))
	*s = Span(span)
	if err != nil {
		return api.Errorf(api.CodeInvalid, "%.40q is not %s", text, s.Example())
	}
	return nil
}

// Secret says where whoever applies a file finds a value: env:NAME, or file:PATH. "" is an empty value.
type Secret string

// The beginnings of a Secret.
const (
	InEnv  = "env:"
	InFile = "file:"
)

// Example describes the text of a secret.
func (Secret) Example() string {
	return "a reference such as env:NAME or file:PATH, and never the secret itself"
}

// UnmarshalText implements encoding.TextUnmarshaler. Its error does not quote the text.
func (s *Secret) UnmarshalText(text []byte) error {
	from, name, _ := strings.Cut(string(text), ":")
	if *s = Secret(text); *s != "" && (name == "" || from+":" != InEnv && from+":" != InFile) {
		return api.Errorf(api.CodeInvalid, "it must be %s", s.Example())
	}
	return nil
}

// WithSecrets returns a copy of a file, or of a part of one, in which each secret that is set is replaced. path has the
// keys that lead to it.
func WithSecrets[T any](part T, replace func(path []string, s Secret) Secret) T {
	return withSecrets(reflect.ValueOf(part), nil, replace).Interface().(T)
}

func withSecrets(v reflect.Value, path []string, replace func([]string, Secret) Secret) reflect.Value {
	if v.IsZero() {
		return v
	}
	if s, is := v.Interface().(Secret); is {
		return reflect.ValueOf(replace(path, s))
	}
	out := reflect.New(v.Type()).Elem()
	out.Set(v)
	switch v.Kind() {
	case reflect.Pointer:
		out.Set(reflect.New(v.Type().Elem()))
		out.Elem().Set(withSecrets(v.Elem(), path, replace))
	case reflect.Map:
		out.Set(reflect.MakeMap(v.Type()))
		for key, value := range v.Seq2() {
			out.SetMapIndex(key, withSecrets(value, append(path, key.String()), replace))
		}
	case reflect.Struct:
		for i := range v.NumField() {
			key, _, _ := strings.Cut(v.Type().Field(i).Tag.Get("json"), ",")
			out.Field(i).Set(withSecrets(v.Field(i), append(path, key), replace))
		}
	}
	return out
}

// ReferenceFor returns the reference that an export has for the secret at a path.
func ReferenceFor(path []string) Secret {
	name := strings.NewReplacer("-", "_", ":", "_", "/", "__", ".", "_").Replace(strings.Join(path, "__"))
	return Secret(InEnv + "RACK_" + name)
}
