package nomad

import (
	"encoding/base64"
	"errors"
	"io/fs"
	"math"
	"os"
	"path"
	"path/filepath"
	"strings"
	"unicode/utf8"

	"github.com/hashicorp/hcl/v2/ext/tryfunc"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/function"
	"github.com/zclconf/go-cty/cty/function/stdlib"

	"slipway/api/pattern"
	"slipway/internal/textfile"
)

// functions returns those that a job file can call. With marked, file returns a mark.
func (e *evaluator) functions(marked bool) map[string]function.Function {
	all := map[string]function.Function{
		"abs": stdlib.AbsoluteFunc, "ceil": stdlib.CeilFunc, "floor": stdlib.FloorFunc, "max": stdlib.MaxFunc,
		"min": stdlib.MinFunc, "parseint": stdlib.ParseIntFunc,

		"chomp": stdlib.ChompFunc, "format": stdlib.FormatFunc, "formatlist": stdlib.FormatListFunc,
		"indent": stdlib.IndentFunc, "join": stdlib.JoinFunc, "lower": stdlib.LowerFunc, "upper": stdlib.UpperFunc,
		"regex_replace": stdlib.RegexReplaceFunc, "replace": stdlib.ReplaceFunc, "split": stdlib.SplitFunc,
		"strlen": stdlib.StrlenFunc, "substr": stdlib.SubstrFunc, "title": stdlib.TitleFunc, "trim": stdlib.TrimFunc,
		"trimprefix": stdlib.TrimPrefixFunc, "trimspace": stdlib.TrimSpaceFunc, "trimsuffix": stdlib.TrimSuffixFunc,

		"coalesce": stdlib.CoalesceFunc, "compact": stdlib.CompactFunc, "concat": stdlib.ConcatFunc,
		"contains": stdlib.ContainsFunc, "distinct": stdlib.DistinctFunc, "element": stdlib.ElementFunc,
		"flatten": stdlib.FlattenFunc, "keys": stdlib.KeysFunc, "length": stdlib.LengthFunc, "lookup": stdlib.LookupFunc,
		"merge": stdlib.MergeFunc, "range": stdlib.RangeFunc, "reverse": stdlib.ReverseListFunc, "slice": stdlib.SliceFunc,
		"sort": stdlib.SortFunc, "values": stdlib.ValuesFunc, "zipmap": stdlib.ZipmapFunc,

		"csvdecode": stdlib.CSVDecodeFunc, "jsondecode": stdlib.JSONDecodeFunc, "jsonencode": stdlib.JSONEncodeFunc,
	}
	for name, f := range all {
		all[name] = e.limited(name, f)
	}
	all["can"], all["try"] = tryfunc.CanFunc, tryfunc.TryFunc
	for name, f := range map[string]func(string) (string, error){
		"basename":     func(s string) (string, error) { return path.Base(s), nil },
		"dirname":      func(s string) (string, error) { return path.Dir(s), nil },
		"abspath":      func(s string) (string, error) { return filepath.Abs(e.locate(e.plain(s))) },
		"base64encode": func(s string) (string, error) { return base64.StdEncoding.EncodeToString([]byte(s)), nil },
		"base64decode": func(s string) (string, error) {
			b, err := base64.StdEncoding.DecodeString(s)
			return string(b), err
		},
		"file": func(name string) (string, error) { return e.include(e.plain(name), marked) },
	} {
		all[name] = function.New(&function.Spec{
			Params: []function.Parameter{{Name: "text", Type: cty.String}}, Type: function.StaticReturnType(cty.String),
			Impl: func(args []cty.Value, _ cty.Type) (cty.Value, error) {
				result, err := f(args[0].AsString())
				e.spend(cty.StringVal(result))
				return cty.StringVal(result), errors.Join(err, e.failed)
			},
		})
	}
	return all
}

// limited returns a function whose result counts towards the work. It does not begin one that could be far too large.
func (e *evaluator) limited(name string, f function.Function) function.Function {
	return function.New(&function.Spec{
		Params: f.Params(), VarParam: f.VarParam(), Type: f.ReturnTypeForValues,
		Impl: func(args []cty.Value, _ cty.Type) (cty.Value, error) {
			if growth(name, args) > workMax {
				e.work = workMax
				e.spend(cty.True)
			}
			if e.failed != nil {
				return cty.NilVal, e.failed
			}
			result, err := f.Call(args)
			if err == nil {
				e.spend(result)
			}
			return result, err
		},
	})
}

var hugeWidth = pattern.New(`%[^%a-zA-Z]*\d{4}`)

// growth returns how many bytes a function may add to its arguments, at most.
func growth(name string, args []cty.Value) float64 {
	var texts [3]string
	var values, bytes float64
	for i, a := range args {
		if i < len(texts) && isText(a) {
			texts[i] = a.AsString()
		}
		_ = cty.Walk(a, func(_ cty.Path, v cty.Value) (bool, error) { // which returns no error
			values++
			if isText(v) {
				bytes += float64(len(v.AsString()))
			}
			return true, nil
		})
	}
	switch name {
	case "indent":
		if args[0].IsKnown() {
			spaces, _ := args[0].AsBigFloat().Float64()
			return spaces * float64(1+strings.Count(texts[1], "\n"))
		}
	case "replace":
		return float64(strings.Count(texts[0], texts[1])) * float64(len(texts[2]))
	case "regex_replace":
		return float64(1+len(texts[0])) * float64(len(texts[2]))
	case "join":
		return values * float64(len(texts[0]))
	case "format", "formatlist":
		if hugeWidth.MatchString(texts[0]) {
			return math.Inf(1)
		}
		return float64(strings.Count(texts[0], "%")) * (bytes + 1000*values)
	}
	return 0
}

// locate returns the path that a name in the job file means: from its directory, or else from the current one.
func (e *evaluator) locate(name string) string {
	beside := filepath.Join(e.dir, name)
	if _, err := os.Lstat(beside); filepath.IsAbs(name) || err != nil && strings.HasPrefix(filepath.Clean(name), e.dir) {
		return name
	}
	return beside
}

// include is the function file. A job file is often somebody else's, so it reads only in the directory of that.
func (e *evaluator) include(name string, marked bool) (string, error) {
	text, err := e.readBeside(name)
	switch {
	case err != nil && marked: // a condition about a secret may have led here
		return "", err
	case errors.Is(err, fs.ErrNotExist):
		e.fail(e.line, "file(%.200q) does not exist; put it beside the job file", name)
	case err != nil:
		e.fail(e.line, "file(%.200q): %v; only texts in the directory of the job file are read, so copy it there", name, err)
	case marked:
		from := Variable{Name: filepath.Base(name), From: "the file " + name, Known: true, Value: text}
		return e.mark(reference{Variable: from, file: true}), nil
	}
	return text, err
}

func (e *evaluator) readBeside(name string) (string, error) {
	dir, errDir := filepath.Abs(e.dir)
	file, errFile := filepath.Abs(e.locate(name))
	rel, err := filepath.Rel(dir, file)
	if errors.Join(errDir, errFile, err) != nil || !filepath.IsLocal(rel) {
		return "", errors.New("it is outside")
	}
	root, err := os.OpenRoot(dir) // which follows no link that leads out
	if err != nil {
		return "", err
	}
	defer root.Close()
	if info, err := root.Stat(rel); err != nil {
		return "", err
	} else if !info.Mode().IsRegular() || info.Size() > int64(FileMax) {
		return "", errors.New("it is no file of at most " + FileMax.String())
	}
	content, err := root.ReadFile(rel)
	content = textfile.Decode(content)
	if err == nil && !utf8.Valid(content) {
		err = errors.New("it is not UTF-8")
	}
	return cty.NormalizeString(strings.ReplaceAll(string(content), "\r\n", "\n")), err
}
