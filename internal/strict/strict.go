// Package strict reads JSON that users write. encoding/json/v2 finds the mistakes, such as an unknown field or a
// duplicate key, and this package says where they are and how to correct them.
package strict

import (
	"bytes"
	jsonv1 "encoding/json"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"reflect"
	"slices"
	"unicode/utf8"

	"slipway/api"
	"slipway/internal/textfile"
)

// The limits of a document.
const depthMax, valuesMax = 64, 500_000

// Parse reads one JSON value. It has objects as map[string]any, lists as []any, and numbers as json.Number.
func Parse(text []byte) (any, *Error) {
	if text = textfile.Decode(text); !utf8.Valid(text) {
		return nil, at(nil, "it is not UTF-8")
	}
	// JavaScript writes half of a surrogate pair when it cuts a text within an emoji. This option reads that as U+FFFD.
	d := jsontext.NewDecoder(bytes.NewReader(text), jsontext.AllowInvalidUTF8(true))
	var value any
	err := json.UnmarshalDecode(d, &value, json.WithUnmarshalers(limitedValues()))
	if err == nil {
		if _, end := d.ReadToken(); errors.Is(end, io.EOF) {
			return value, nil
		}
		err = errors.New("more follows after its end")
	}
	pointer, offset := d.StackPointer(), d.InputOffset()
	if syntax, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		pointer, offset, err = syntax.JSONPointer, syntax.ByteOffset, syntax.Err
	} else if semantic, ok := errors.AsType[*json.SemanticError](err); ok {
		err = semantic.Err
	}
	switch {
	case errors.Is(err, jsontext.ErrDuplicateName):
		err = errors.New("it is there twice")
	case errors.Is(err, io.EOF):
		err = io.ErrUnexpectedEOF
	}
	line := 1 + bytes.Count(text[:min(int(offset), len(text))], []byte("\n"))
	return nil, at(slices.Collect(pointer.Tokens()), "line %d: %s", line, err)
}

// limitedValues enforces the limits of one document, and keeps its numbers as they are written.
func limitedValues() *json.Unmarshalers {
	values := 0
	return json.UnmarshalFromFunc(func(d *jsontext.Decoder, value *any) error {
		if values++; values > valuesMax || d.StackDepth() > depthMax {
			return fmt.Errorf("it has more than %d values or %d levels, the limit", valuesMax, depthMax)
		}
		if d.PeekKind() != jsontext.KindNumber {
			return errors.ErrUnsupported // the library reads the value
		}
		number, err := d.ReadValue()
		*value = jsonv1.Number(number)
		return err
	})
}

// decoding rejects unknown fields, and accepts durations, times and bytes as the rest of the API does.
var decoding = json.JoinOptions(json.RejectUnknownMembers(true), jsonv1.FormatDurationAsNano(true),
	jsonv1.ParseTimeWithLooseRFC3339(true), jsonv1.ParseBytesWithLooseRFC4648(true))

// Decode stores a value from Parse in the variable that into points to, or returns the first place where it does not
// fit. null fits every type. path is the place of the value in its document.
func Decode(value, into any, path ...string) *Error {
	text, err := jsonv1.Marshal(value) // it sorts the keys, so the same mistake is always the first
	if err == nil {
		err = json.Unmarshal(text, into, decoding)
	}
	if err == nil {
		return nil
	}
	wrong, ok := errors.AsType[*json.SemanticError](err)
	if !ok || wrong.GoType == nil {
		return at(path, "%s", err)
	}
	path = slices.AppendSeq(slices.Clip(path), wrong.JSONPointer.Tokens())
	if own, ok := errors.AsType[*api.Error](err); ok {
		return at(path, "%s", own)
	}
	if errors.Is(err, json.ErrUnknownName) {
		return Unknown(path, keysOf(Bare(wrong.GoType)))
	}
	return at(path, "it must be %s", wanted(Bare(wrong.GoType)))
}

// keysOf returns the keys of a struct, sorted.
func keysOf(t reflect.Type) (keys []string) {
	for _, f := range Fields(t) {
		keys = append(keys, f.Key)
	}
	slices.Sort(keys)
	return keys
}
