package reader

import (
	"os"
	"regexp"
	"slices"
	"strings"
)

// Page is a page with commands in sh blocks, which show no output. The test fails if it leaves one of them untouched.
type Page struct {
	reader     *Reader
	name, text string
	left       []string // the commands that are still to be typed
}

// Open opens a page of docs/start.
func (r *Reader) Open(name string) *Page {
	r.t.Helper()
	return r.OpenIn("../..", name)
}

// OpenIn is like Open, for the manual in another copy of the sources.
func (r *Reader) OpenIn(tree, name string) *Page {
	r.t.Helper()
	text, err := os.ReadFile(tree + "/docs/start/" + name)
	r.check(err)
	p := &Page{reader: r, name: name, text: string(text)}
	for _, block := range p.Blocks("sh") {
		for line := range strings.Lines(block) {
			p.left = append(p.left, strings.TrimSpace(line))
		}
	}
	r.t.Cleanup(func() {
		if len(p.left) > 0 && !r.t.Failed() {
			r.t.Errorf("%s has commands that the test does not type: %q", name, p.left)
		}
	})
	return p
}

// Blocks returns the blocks of a language.
func (p *Page) Blocks(language string) (found []string) {
	for _, block := range regexp.MustCompile("(?s)```"+language+"\n(.*?)```").FindAllStringSubmatch(p.text, -1) {
		found = append(found, strings.TrimRight(block[1], " "))
	}
	return found
}

// Instead replaces what the page has as an example in the commands that are left.
func (p *Page) Instead(example, real string) {
	for i := range p.left {
		p.left[i] = strings.ReplaceAll(p.left[i], example, real)
	}
}

// Through types the next commands, up to the first that contains a text. It gives that one the answers, and returns its
// output.
func (p *Page) Through(text string, answers ...Answer) string {
	p.reader.t.Helper()
	lines := p.take(text)
	for _, line := range lines[:len(lines)-1] {
		p.reader.Type(line)
	}
	return p.reader.Type(lines[len(lines)-1], answers...)
}

// Skip passes over the commands that Through would type.
func (p *Page) Skip(text string) {
	p.reader.t.Helper()
	p.take(text)
}

func (p *Page) take(text string) (lines []string) {
	p.reader.t.Helper()
	last := slices.IndexFunc(p.left, func(line string) bool { return strings.Contains(line, text) })
	if last < 0 {
		p.reader.t.Fatalf("%s has no further command with %q", p.name, text)
	}
	lines, p.left = p.left[:last+1], p.left[last+1:]
	return lines
}

// Mentioned returns a command that the page has in a sentence or a table.
func (p *Page) Mentioned(command string) string {
	p.reader.t.Helper()
	if !strings.Contains(p.text, "`"+command+"`") {
		p.reader.t.Fatalf("%s does not mention `%s`", p.name, command)
	}
	return command
}
