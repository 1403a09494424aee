package console

import (
	"bytes"
	"html/template"
	"io/fs"
	"strings"

	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/ast"
	"github.com/yuin/goldmark/extension"
	"github.com/yuin/goldmark/parser"
	"github.com/yuin/goldmark/text"

	"slipway/api"
)

// manualPages has the page of the manual that explains a tab.
var manualPages = map[string]string{
	"rack": "console.md", "new": "first-app.md", "app": "apps.md", "deployments": "deployments.md", "builds": "build.md",
	"releases": "deployments.md", "proposals": "pipelines.md", "logs": "logs.md", "variables": "variables.md",
	"domains": "domains.md", "data": "resources.md", "timers": "apps.md", "git": "git.md", "jobs": "jobs.md",
	"why": "troubleshoot.md", "settings": "apps.md", "nodes": "operate.md", "pools": "pools.md", "risks": "risks.md",
	"teams": "teams.md", "alerts": "alerts.md", "certificates": "certificates.md", "drains": "logs.md",
	"tokens": "access.md",
}

// showManual shows a page of the manual. It is a part of the program, so it describes this version.
func showManual(l *call) (*page, error) {
	name := l.r.PathValue("page")
	if l.manual == nil {
		return nil, api.Errorf(api.CodeNotFound, "this server has no manual")
	}
	source, err := fs.ReadFile(l.manual, name)
	if err != nil {
		return nil, api.Errorf(api.CodeNotFound, "the manual has no page %.80q", name)
	}
	html, err := renderManual(source)
	title, _, _ := strings.Cut(strings.TrimPrefix(string(source), "# "), "\n")
	return &page{Title: title, Tab: "manual", Still: true, Parts: []part{{ID: "manual", Data: html}}}, err
}

// renderManual turns Markdown into HTML. It leaves out raw HTML, pictures, and links to the source code.
func renderManual(source []byte) (template.HTML, error) {
	tables := extension.NewTable(extension.WithTableCellAlignMethod(extension.TableCellAlignNone))
	md := goldmark.New(goldmark.WithExtensions(tables), goldmark.WithParserOptions(parser.WithAutoHeadingID()))
	doc := md.Parser().Parse(text.NewReader(source))
	var outside []ast.Node
	err := ast.Walk(doc, func(n ast.Node, entering bool) (ast.WalkStatus, error) {
		link, isLink := n.(*ast.Link)
		if entering && (n.Kind() == ast.KindImage || isLink && bytes.HasPrefix(link.Destination, []byte("../"))) {
			outside = append(outside, n)
		}
		return ast.WalkContinue, nil
	})
	for _, n := range outside {
		for n.Kind() == ast.KindLink && n.HasChildren() {
			n.Parent().InsertBefore(n.Parent(), n, n.FirstChild())
		}
		n.Parent().RemoveChild(n.Parent(), n)
	}
	var b strings.Builder
	if err == nil {
		err = md.Renderer().Render(&b, source, doc)
	}
	scrolls := strings.NewReplacer("<pre>", `<pre tabindex="0">`, "<table>", `<table class="rows" tabindex="0">`)
	return template.HTML(scrolls.Replace(b.String())), err //nolint:gosec // the renderer escapes, and the text is ours
}
