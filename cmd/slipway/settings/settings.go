// Package settings reads and writes the settings of a rack as YAML. Its errors name the line.
package settings

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"path/filepath"
	"reflect"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"slipway/api"
	"slipway/api/pb"
	"slipway/api/rackfile"
	"slipway/internal/strict"
)

// SizeMax limits a file, in bytes. valuesMax limits what its aliases stand for.
const SizeMax, valuesMax = 1 << 20, 200_000

// File is a file that was read.
type File struct {
	rackfile.File
	name string
	// lines has the line of each key, by its path.
	lines  map[string]int
	values int
}

// Read reads a file, in YAML or JSON.
func Read(name string, text []byte) (*File, error) {
	f := &File{name: name, lines: map[string]int{}}
	if len(text) > SizeMax {
		return nil, f.fail(0, "it is larger than %s, the limit", api.Bytes(SizeMax))
	}
	var root, more yaml.Node
	documents := yaml.NewDecoder(bytes.NewReader(text))
	if err := documents.Decode(&root); errors.Is(err, io.EOF) {
		return nil, f.fail(0, "it is empty; begin with: slipway rack export")
	} else if err != nil {
		return nil, f.fail(0, "%s", strings.TrimPrefix(err.Error(), "yaml: "))
	}
	if err := documents.Decode(&more); !errors.Is(err, io.EOF) && (err != nil || more.Content[0].Tag != "!!null") {
		return nil, f.fail(more.Line, "a second document follows; make them one")
	}
	value, err := f.value(root.Content[0], reflect.TypeFor[rackfile.File](), nil)
	if err != nil {
		return nil, err
	}
	object, _ := value.(map[string]any) // Decode says if it is none
	if version, err := strconv.Atoi(fmt.Sprint(cmp.Or[any](object["version"], 0))); object != nil && err == nil {
		if err := rackfile.CheckVersion(version); err != nil {
			return nil, f.fail(f.lines["version"], "%s", err)
		}
	}
	if wrong := strict.Decode(value, &f.File); wrong != nil {
		return nil, f.fail(f.lines[strings.Join(wrong.Path, ".")], "%s", wrong)
	}
	return f, rackfile.CheckVersion(f.Version)
}

func (f *File) fail(line int, format string, args ...any) error {
	place := f.name
	if line > 0 {
		place += ":" + strconv.Itoa(line)
	}
	return api.Errorf(api.CodeInvalid, "%s: %s; nothing was changed", place, fmt.Sprintf(format, args...))
}

// value returns a node as strict.Parse would. t is the type that it should have; nil if there is none. Where that is a
// text, so is a number.
func (f *File) value(n *yaml.Node, t reflect.Type, path []string) (any, error) {
	if f.values++; f.values > valuesMax || len(path) > 20 {
		return nil, f.fail(n.Line, "its aliases stand for too much")
	}
	switch n.Kind {
	case yaml.AliasNode:
		return f.value(n.Alias, t, path)
	case yaml.MappingNode:
		return f.object(n, t, path)
	case yaml.SequenceNode:
		list := make([]any, len(n.Content))
		for i, element := range n.Content {
			at := append(path, strconv.Itoa(i))
			f.lines[strings.Join(at, ".")] = element.Line
			var err error
			if list[i], err = f.value(element, inside(t, ""), at); err != nil {
				return nil, err
			}
		}
		return list, nil
	}
	return scalar(n, t), nil
}

func scalar(n *yaml.Node, t reflect.Type) any {
	if t == reflect.TypeFor[api.MilliCPU]() {
		if cpu, err := api.ParseCPU(n.Value); err == nil {
			return json.Number(strconv.FormatInt(int64(cpu), 10))
		}
	}
	var yes bool
	switch text := t != nil && t.Kind() == reflect.String; {
	case n.Tag == "!!null":
		return nil
	case t != nil && t.Kind() == reflect.Bool && n.Decode(&yes) == nil:
		return yes
	case !text && (n.Tag == "!!int" || n.Tag == "!!float") && json.Valid([]byte(n.Value)):
		return json.Number(n.Value)
	}
	return n.Value
}

func (f *File) object(n *yaml.Node, t reflect.Type, path []string) (map[string]any, error) {
	object, merged := map[string]any{}, []*yaml.Node{}
	for i := 0; i < len(n.Content); i += 2 {
		key, at := n.Content[i], append(path, n.Content[i].Value)
		if key.Tag == "!!merge" {
			merged = append(merged, n.Content[i+1])
			continue
		}
		if _, twice := object[key.Value]; twice {
			return nil, f.fail(key.Line, "%.200s is there twice", strings.Join(at, "."))
		}
		f.lines[strings.Join(at, ".")] = key.Line
		var err error
		if object[key.Value], err = f.value(n.Content[i+1], inside(t, key.Value), at); err != nil {
			return nil, err
		}
	}
	for _, from := range merged {
		value, err := f.value(from, t, append(path, "<<"))
		more, ok := value.(map[string]any)
		if err != nil || !ok {
			return nil, cmp.Or(err, f.fail(from.Line, "<< takes one object"))
		}
		maps.Copy(more, object)
		object = more
	}
	return object, nil
}

// inside returns the type of a key or of an element; nil if it has none.
func inside(t reflect.Type, key string) reflect.Type {
	switch {
	case t == nil:
	case t.Kind() == reflect.Map || t.Kind() == reflect.Slice:
		return strict.Bare(t.Elem())
	case t.Kind() == reflect.Struct:
		for _, field := range strict.Fields(t) {
			if field.Key == key {
				return strict.Bare(field.Type)
			}
		}
	}
	return nil
}

// Locate adds the line to an error of the rack about an object of the file.
func (f *File) Locate(err error) error {
	line, ok := f.lines[api.ObjectOf(err)]
	if !ok || api.ReasonOf(err) != rackfile.ReasonSetting {
		return err
	}
	return fmt.Errorf("%s:%d: %w", f.name, line, err)
}

// Secrets returns the values of the references that are set. Paths are relative to dir.
func (f *File) Secrets(
	dir string, env map[string]string, read func(string) ([]byte, error),
) (values map[string]string, err error) {
	values = map[string]string{}
	rackfile.WithSecrets(f.File, func(path []string, s rackfile.Secret) rackfile.Secret {
		name, inFile := strings.CutPrefix(string(s), rackfile.InFile)
		if !inFile {
			values[string(s)] = env[strings.TrimPrefix(name, rackfile.InEnv)]
			return s
		}
		if !filepath.IsAbs(name) {
			name = filepath.Join(dir, name)
		}
		text, failed := read(name)
		if failed != nil && !errors.Is(failed, fs.ErrNotExist) {
			err = f.fail(f.lines[strings.Join(path, ".")], "read %s: %s", s, failed)
		}
		values[string(s)] = strings.TrimRight(string(text), "\r\n")
		return s
	})
	return values, err
}

// Write writes a file as YAML.
func Write(w io.Writer, f rackfile.File) error {
	var root yaml.Node
	if err := yaml.Unmarshal(pb.Marshal(f), &root); err != nil {
		return err
	}
	unquote(&root)
	root.HeadComment = "The settings of a rack. To make them true: slipway rack apply FILE"
	out := yaml.NewEncoder(w)
	out.SetIndent(2)
	return cmp.Or(out.Encode(&root), out.Close())
}

// unquote gives nodes that were JSON the usual style.
func unquote(n *yaml.Node) {
	n.Style = 0
	for _, inner := range n.Content {
		unquote(inner)
	}
}
