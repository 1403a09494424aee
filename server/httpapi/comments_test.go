package httpapi

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// comments are what the source says about its types and calls.
type comments struct {
	t *testing.T
	// texts has the keys PACKAGE.TYPE, PACKAGE.TYPE.FIELD and PACKAGE.METHOD. control.proto is the package "proto".
	texts map[string]string
	// values has the constants of each type of texts.
	values map[string][]string
	read   map[string]bool
}

func newComments(t *testing.T) *comments {
	c := &comments{t, map[string]string{}, map[string][]string{}, map[string]bool{}}
	c.readProto()
	return c
}

// of returns the comment of a name in a package of this module, as one line.
func (c *comments) of(pkg, name string) string {
	if dir, own := strings.CutPrefix(pkg, "slipway/"); own && !c.read[pkg] {
		c.read[pkg] = true
		c.readGo(pkg, filepath.Join("../..", dir))
	}
	return strings.Join(strings.Fields(c.texts[pkg+"."+name]), " ")
}

func (c *comments) readGo(pkg, dir string) {
	names, _ := filepath.Glob(filepath.Join(dir, "*.go")) // the pattern is good
	for _, name := range names {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			c.t.Fatal(err)
		}
		for _, declaration := range file.Decls {
			switch d := declaration.(type) {
			case *ast.FuncDecl:
				if d.Recv != nil && d.Doc != nil {
					c.texts[pkg+"."+d.Name.Name+"()"] = d.Doc.Text()
				}
			case *ast.GenDecl:
				for _, spec := range d.Specs {
					c.readSpec(pkg, d, spec)
				}
			}
		}
	}
}

func (c *comments) readSpec(pkg string, d *ast.GenDecl, spec ast.Spec) {
	switch s := spec.(type) {
	case *ast.ValueSpec:
		of, typed := s.Type.(*ast.Ident)
		for _, value := range s.Values {
			if literal, ok := value.(*ast.BasicLit); ok && typed && d.Tok == token.CONST && literal.Kind == token.STRING {
				text, _ := strconv.Unquote(literal.Value) // the parser has checked it
				c.values[pkg+"."+of.Name] = append(c.values[pkg+"."+of.Name], text)
			}
		}
	case *ast.TypeSpec:
		key := pkg + "." + s.Name.Name
		c.texts[key] = s.Doc.Text() + s.Comment.Text()
		if !d.Lparen.IsValid() {
			c.texts[key] += d.Doc.Text()
		}
		if object, ok := s.Type.(*ast.StructType); ok {
			for _, field := range object.Fields.List {
				for _, name := range field.Names {
					c.texts[key+"."+name.Name] = field.Doc.Text() + field.Comment.Text()
				}
			}
		}
	}
}

var (
	protoMessage = regexp.MustCompile(`^message (\w+)`)
	protoField   = regexp.MustCompile(`(\w+) = \d+;`)
	protoCall    = regexp.MustCompile(`^rpc (\w+)`)
)

func (c *comments) readProto() {
	text, err := os.ReadFile("../../api/pb/control.proto")
	if err != nil {
		c.t.Fatal(err)
	}
	var message, above string
	for line := range strings.Lines(string(text)) {
		code, comment, _ := strings.Cut(strings.TrimSpace(line), "//")
		if code == "" && comment != "" {
			above += comment
			continue
		}
		if m := protoMessage.FindStringSubmatch(code); m != nil {
			message = m[1]
			c.texts["proto."+message], above = above, ""
		}
		for _, m := range protoField.FindAllStringSubmatch(code, -1) {
			c.texts["proto."+message+"."+m[1]] = above + comment
		}
		if m := protoCall.FindStringSubmatch(code); m != nil {
			c.texts["proto."+m[1]+"()"] = comment
		}
		above = ""
	}
}
