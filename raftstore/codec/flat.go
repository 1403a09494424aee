package codec

import (
	"reflect"
	"strconv"
	"strings"
)

// Some of the most frequent commands are flat: they have only names, lists of names, flags and counters. A rack has one
// for each router and table of routes, and names each of its processes in one. encoding/json takes longer to read them
// than the state takes to apply them. So what json.Marshal writes for them is read here, and any other text is left to
// encoding/json.

// flatStarts returns what json.Marshal writes before the value of each field of a command; nil if it is not flat.
func flatStarts(t reflect.Type) (starts []string) {
	if t.Kind() != reflect.Struct {
		return nil
	}
	before := "{"
	for f := range t.Fields() {
		if !f.IsExported() || f.Anonymous || f.Tag != "" || !flat(f.Type) {
			return nil
		}
		starts, before = append(starts, before+`"`+f.Name+`":`), ","
	}
	if ownJSON(t) {
		return nil
	}
	return starts
}

// flat reports whether a field of a flat command may have a type.
func flat(t reflect.Type) bool {
	switch t.Kind() {
	case reflect.String, reflect.Bool, reflect.Uint64:
		return !ownJSON(t)
	case reflect.Slice:
		return !ownJSON(t) && t.Elem().Kind() == reflect.String && flat(t.Elem())
	}
	return false
}

// ownJSON reports whether a type decides itself how it is read.
func ownJSON(t reflect.Type) bool {
	_, json := reflect.PointerTo(t).MethodByName("UnmarshalJSON")
	_, text := reflect.PointerTo(t).MethodByName("UnmarshalText")
	return json || text
}

// readFlat reads a flat command into v. If it returns false, v has a part of it.
func readFlat(doc []byte, starts []string, v reflect.Value) (ok bool) {
	rest := string(doc) // its names are parts of this
	for i, start := range starts {
		if rest, ok = strings.CutPrefix(rest, start); ok {
			rest, ok = cutValue(rest, v.Field(i))
		}
		if !ok {
			return false
		}
	}
	return ok && rest == "}"
}

// cutValue reads the value at the beginning of a text into v.
func cutValue(text string, v reflect.Value) (rest string, ok bool) {
	switch v.Kind() {
	case reflect.Bool:
		if rest, ok = strings.CutPrefix(text, "true"); ok {
			v.SetBool(true)
			return rest, true
		}
		return strings.CutPrefix(text, "false")
	case reflect.Uint64:
		rest = strings.TrimLeft(text, "0123456789")
		digits := text[:len(text)-len(rest)]
		n, err := strconv.ParseUint(digits, 10, 64)
		v.SetUint(n)
		return rest, err == nil && (digits == "0" || digits[0] != '0')
	case reflect.String:
		return cutName(text, v)
	}
	return cutList(text, v)
}

// cutName reads a string that has only printable ASCII and no escapes.
func cutName(text string, v reflect.Value) (rest string, ok bool) {
	if !strings.HasPrefix(text, `"`) {
		return "", false
	}
	for i := 1; i < len(text) && text[i] >= ' ' && text[i] < 0x7f && text[i] != '\\'; i++ {
		if text[i] == '"' {
			v.SetString(text[1:i])
			return text[i+1:], true
		}
	}
	return "", false
}

// cutList reads a list of such strings.
func cutList(text string, v reflect.Value) (rest string, ok bool) {
	if rest, ok = strings.CutPrefix(text, "null"); ok {
		return rest, true
	}
	list, _, _ := strings.Cut(text, "]")
	n := strings.Count(list, `"`) / 2
	v.Set(reflect.MakeSlice(v.Type(), n, n))
	rest, ok = strings.CutPrefix(text, "[")
	for i := 0; i < n && ok; i++ {
		if i > 0 {
			rest, ok = strings.CutPrefix(rest, ",")
		}
		if ok {
			rest, ok = cutName(rest, v.Index(i))
		}
	}
	if !ok {
		return "", false
	}
	return strings.CutPrefix(rest, "]")
}
