package console

import (
	"html/template"
	"io/fs"
	"path"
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
	"rack": "guides/console.md", "new": "start/first-app.md", "app": "guides/scaling.md",
	"deployments": "guides/deploy.md", "builds": "guides/builds.md", "releases": "guides/deploy.md",
	"proposals": "guides/pipelines.md", "logs": "guides/logs.md", "variables": "guides/variables.md",
	"domains": "guides/domains.md", "data": "guides/databases.md", "timers": "guides/cron.md", "git": "guides/git.md",
	"jobs": "guides/jobs.md", "why": "rack/troubleshoot.md", "settings": "guides/apps.md", "nodes": "rack/operate.md",
	"pools": "rack/pools.md", "risks": "reference/risks.md", "teams": "rack/teams.md", "alerts": "guides/alerts.md",
	"certificates": "guides/certificates.md", "drains": "guides/logs.md", "tokens": "rack/access.md",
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
	html, err := renderManual(name, source)
	title, _, _ := strings.Cut(strings.TrimPrefix(string(source), "# "), "\n")
	return &page{Title: title, Tab: "manual", Still: true, Parts: []part{{ID: "manual", Data: html}}}, err
}

// renderManual turns a page into HTML. It leaves out raw HTML, pictures, and links to the source code.
func renderManual(name string, source []byte) (template.HTML, error) {
	tables := extension.NewTable(extension.WithTableCellAlignMethod(extension.TableCellAlignNone))
	md := goldmark.New(goldmark.WithExtensions(tables), goldmark.WithParserOptions(parser.WithAutoHeadingID()))
	doc := md.Parser().Parse(text.NewReader(source))
	var outside []ast.Node
	err := ast.Walk(doc, func(n ast.Node, entering bool) (ast.WalkStatus, error) {
		link, isLink := n.(*ast.Link)
		if entering && (n.Kind() == ast.KindImage || isLink && leavesManual(name, string(link.Destination))) {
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

// leavesManual reports whether a link on a page leads to another file of the repository.
func leavesManual(page, link string) bool {
	return strings.HasPrefix(path.Join(path.Dir(page), link), "../")
}
