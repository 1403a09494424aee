package nomad

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"slipway/e2e/need"
)

// edit is a change of one value, or the removal of an empty block.
type edit struct {
	at hcl.Range
	to []string // one of them must show
	// word says that the value may be one of a few words, so that another is refused.
	word bool
}

// defaults returns the default values of the variables in a file, which tell what kind of value they stand for.
func defaults(file *hclsyntax.Body) *hcl.EvalContext {
	values := map[string]cty.Value{}
	for _, b := range file.Blocks {
		if a := b.Body.Attributes["default"]; b.Type == "variable" && a != nil {
			values[b.Labels[0]], _ = a.Expr.Value(nil) // it is unknown then
		}
	}
	return &hcl.EvalContext{Variables: map[string]cty.Value{"var": cty.ObjectVal(values)}}
}

// edits returns one for each value in a body.
func edits(b *hclsyntax.Body, vars *hcl.EvalContext) (all []edit) {
	for _, a := range b.Attributes {
		if a.Name != "labels" || b.Attributes["for_each"] == nil { // the label of a block is no value, also of a dynamic one
			all = append(all, editsOf(a.Expr, vars)...)
		}
	}
	for _, child := range b.Blocks {
		sayNothing := []string{"env", "meta", "resources", "network", "config", "service", "update", "parameterized",
			"ephemeral_disk"}
		switch {
		case slices.Contains([]string{"variable", "variables", "locals"}, child.Type): // they show where they are used
		case len(child.Body.Attributes)+len(child.Body.Blocks) > 0:
			all = append(all, edits(child.Body, vars)...)
		case !slices.Contains(sayNothing, child.Type):
			all = append(all, edit{at: child.Range(), to: []string{""}})
		}
	}
	return all
}

func editsOf(x hclsyntax.Expression, vars *hcl.EvalContext) (all []edit) {
	switch x := x.(type) {
	case *hclsyntax.TupleConsExpr:
		for _, item := range x.Exprs {
			all = append(all, editsOf(item, vars)...)
		}
		return all
	case *hclsyntax.ObjectConsExpr:
		for _, item := range x.Items {
			all = append(all, editsOf(item.ValueExpr, vars)...)
		}
		return all
	}
	e := edit{at: x.Range(), to: []string{`"other"`, `"/other"`, "77", `{ other = "1" }`, "[]"}}
	_, e.word = x.(*hclsyntax.TemplateExpr)
	switch v, _ := x.Value(vars); {
	case !v.IsKnown() || v.IsNull():
	case v.Type() == cty.Bool:
		e.to, e.word = []string{fmt.Sprint(v.False())}, true
	case v.Type() == cty.Number:
		e.to = []string{"7", "77", "7777", "77777777"} // bytes become MiB
	case v.Type() == cty.String:
		if _, err := time.ParseDuration(v.AsString()); err == nil && v.AsString() != "0" {
			e.to, e.word = []string{`"77s"`, "77"}, false
		} else {
			e.to, e.word = []string{`"other"`, `"true"`, `"OTHER=1"`}, true
		}
	}
	return []edit{e}
}

var comment = regexp.MustCompile(`(?m)^#.*\n`)

// silent returns the lines that are lost in silence. It looks at Read only from outside: a value is lost if no remark
// has its line, and the manifest is the same with another value.
func silent(f File, o Options, app *App) (lost []string, values int) {
	named := func(app *App, line int) bool {
		return slices.ContainsFunc(app.Remarks, func(r Remark) bool { return r.Line <= line && line <= r.End })
	}
	parsed, _ := hclsyntax.ParseConfig([]byte(f.Text), f.Name, hcl.InitialPos)
	body := parsed.Body.(*hclsyntax.Body)
	all := edits(body, defaults(body))
	for _, e := range all {
		shows := func(to string) bool {
			other, _ := Read(File{f.Name, f.Text[:e.at.Start.Byte] + to + f.Text[e.at.End.Byte:]}, o)
			if other == nil { // such as the name of a file that is not there
				return e.word
			}
			return e.word && named(other, e.at.Start.Line) ||
				comment.ReplaceAllString(other.Manifest, "") != comment.ReplaceAllString(app.Manifest, "")
		}
		if !named(app, e.at.Start.Line) && !slices.ContainsFunc(e.to, shows) {
			lost = append(lost, fmt.Sprintf("%s:%d: %s", f.Name, e.at.Start.Line, strings.Split(f.Text, "\n")[e.at.Start.Line-1]))
		}
	}
	return lost, len(all)
}

func TestNoLineIsLostInSilence(t *testing.T) {
	for _, f := range examples(t) {
		if !strings.HasSuffix(f.Name, ".hcl") {
			continue
		}
		app := mustRead(t, f, given)
		if lost, _ := silent(f, given, app); len(lost) > 0 {
			t.Errorf("lost:\n%s", strings.Join(lost, "\n"))
		}
	}
	f := withTask(`colour = 3`, "")
	app := mustRead(t, f, given)
	app.Remarks = nil
	if lost, _ := silent(f, given, app); len(lost) != 1 {
		t.Errorf("without its remark, a line that is left out is not found: %q", lost)
	}
}

var withoutValue = regexp.MustCompile(`variable "([^"]+)" has no value;`)

// TestCorpus reads the job files of others. Variables without a value get a stand-in.
func TestCorpus(t *testing.T) {
	need.Long(t)
	corpus := os.Getenv("SLIPWAY_NOMAD_JOBS")
	if corpus == "" {
		need.Missing(t, "job files of others: set SLIPWAY_NOMAD_JOBS to a file with a path in each line")
	}
	counts := map[string]int{}
	for name := range strings.Lines(readFile(t, corpus).Text) {
		f, o := readFile(t, strings.TrimSpace(name)), Options{Vars: map[string]string{}}
		app, err := Read(f, o)
		for _, m := range withoutValue.FindAllStringSubmatch(fmt.Sprint(err), -1) {
			o.Vars[m[1]] = "1"
		}
		if len(o.Vars) > 0 {
			counts["with stand-ins"]++
			app, err = Read(f, o)
		}
		if counts["files"]++; app == nil {
			counts["refused"]++
			t.Log(err)
			continue
		}
		lost, values := silent(f, o, app)
		if counts["values"] += values; len(lost) > 0 {
			t.Errorf("lost:\n%s", strings.Join(lost, "\n"))
		}
		if err != nil {
			counts["without a task"]++
		} else if _, err := load(app); err != nil {
			counts["invalid"]++
			t.Log(f.Name, err)
		} else if counts["valid"]++; !slices.ContainsFunc(app.Remarks, func(r Remark) bool { return r.Kind == LeftOut }) {
			counts["valid, and nothing left out"]++
		}
	}
	t.Log(counts)
}
