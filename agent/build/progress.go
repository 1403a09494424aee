package build

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/moby/buildkit/client"
	"github.com/opencontainers/go-digest"
)

const (
	// lineMax is the longest line of a step that is printed in one piece, in bytes.
	lineMax = 16 << 10
	// heldMax is how much output may wait for the end of a value, in bytes. No value is that long.
	heldMax = 1 << 20
)

// progress turns the engine's status into plain lines:
//
//	#3 [2/4] RUN go build
//	#3 compiling …
//	#3 done 1.2s
type progress struct {
	log   func(stream, text string)
	mask  *mask // for the output of steps; log has its own
	steps map[digest.Digest]*step
	next  int
	// downloads is called while the engine downloads a large layer. It may be nil.
	downloads func()
}

// step is one vertex of the engine's graph.
type step struct {
	number int
	name   string
	failed bool
	ended  bool
	// lines are the last lines that it printed.
	lines []string
	// partial holds the output after the last newline, per stream.
	partial map[int][]byte
}

func newProgress(log func(stream, text string), m *mask) *progress {
	return &progress{log: log, mask: m, steps: map[digest.Digest]*step{}}
}

// follow reads status until ch is closed.
func (p *progress) follow(ch chan *client.SolveStatus) {
	for status := range ch {
		if p.downloads != nil && downloadsLarge(status) {
			p.downloads()
		}
		for _, v := range status.Vertexes {
			p.vertex(v)
		}
		for _, l := range status.Logs {
			if s := p.steps[l.Vertex]; s != nil {
				p.output(s, l.Stream, l.Data)
			}
		}
		for _, w := range status.Warnings {
			p.log("stderr", "warning: "+string(w.Short))
		}
	}
	for _, s := range p.steps {
		p.flush(s)
	}
}

func (p *progress) vertex(v *client.Vertex) {
	s := p.steps[v.Digest]
	if s == nil {
		s = &step{name: strings.TrimSpace(v.Name), partial: map[int][]byte{}}
		p.steps[v.Digest] = s
	}
	if v.Started == nil || s.ended {
		return
	}
	if s.number == 0 {
		p.next++
		s.number = p.next
		p.line(s, "stdout", s.name)
	}
	if v.Completed == nil {
		return
	}
	p.flush(s)
	s.ended = true
	took := v.Completed.Sub(*v.Started).Round(time.Millisecond)
	switch {
	case v.Error != "" && strings.Contains(v.Error, "context canceled"):
		p.line(s, "stderr", "cancelled")
	case v.Error != "":
		s.failed = true
		p.line(s, "stderr", "failed: "+v.Error)
	case v.Cached:
		p.line(s, "stdout", "cached")
	default:
		p.line(s, "stdout", fmt.Sprintf("done %s", took))
	}
}

// output prints complete lines. A line that is too long is printed in parts, but it is never split within a value that
// must be hidden.
func (p *progress) output(s *step, stream int, data []byte) {
	data = append(s.partial[stream], data...)
	for {
		line, rest, found := bytes.Cut(data, []byte("\n"))
		if !found && len(data) < lineMax {
			break
		}
		if !found {
			n := p.mask.safeLen(string(data))
			if n == 0 && len(data) > heldMax {
				n = len(data)
			}
			line, rest = data[:n], data[n:]
		}
		if found || len(line) > 0 {
			p.print(s, stream, line)
		}
		data = rest
		if !found {
			break
		}
	}
	s.partial[stream] = slices.Clone(data)
}

func (p *progress) flush(s *step) {
	for stream, rest := range s.partial {
		if len(rest) > 0 {
			p.print(s, stream, rest)
		}
		delete(s.partial, stream)
	}
}

func (p *progress) print(s *step, stream int, line []byte) {
	text := p.mask.text(string(bytes.TrimRight(line, "\r")))
	for len(text) > lineMax {
		p.part(s, stream, text[:lineMax])
		text = text[lineMax:]
	}
	p.part(s, stream, text)
}

func (p *progress) part(s *step, stream int, text string) {
	if !utf8.ValidString(text) {
		text = strings.ToValidUTF8(text, "\uFFFD")
	}
	s.lines = append(s.lines, text)
	if len(s.lines) > linesKept {
		s.lines = slices.Delete(s.lines, 0, len(s.lines)-linesKept)
	}
	name := "stdout"
	if stream == 2 {
		name = "stderr"
	}
	p.line(s, name, text)
}

func (p *progress) line(s *step, stream, text string) {
	p.log(stream, fmt.Sprintf("#%d %s", s.number, text))
}

// failedStep returns the step that made the build fail, nil if none did.
func (p *progress) failedStep() *step {
	var found *step
	for _, s := range p.steps {
		if s.failed && (found == nil || s.number < found.number) {
			found = s
		}
	}
	return found
}
