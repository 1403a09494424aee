package manifest

import (
	"fmt"
	"strings"

	"slipway/api"
	"slipway/manifest/internal/tree"
)

// Problem is one reason why a manifest is invalid.
type Problem struct {
	// Line counts from 1; 0 means no particular line.
	Line int `json:"line,omitempty"`
	// Path is the path of the value: "services.web.port".
	Path string `json:"path,omitempty"`
	// Message is one sentence. It never contains a value of the environment. If Convox has a message for the same
	// problem, it is used.
	Message string `json:"message"`
	// Hint says how to correct it, unless the message does.
	Hint string `json:"hint,omitempty"`

	lost, slip bool // see tree.Finding
}

// Warning is about something that is valid, but may not do what its author expects.
type Warning Problem

func problemOf(f tree.Finding) Problem {
	return Problem{Line: f.Line, Path: f.Path, Message: f.Message, Hint: f.Advice, lost: f.Lost, slip: f.Slip}
}

// String returns the message with its line and hint.
func (p Problem) String() string {
	s := p.Message
	if p.Line != 0 {
		s = fmt.Sprintf("line %d: %s", p.Line, s)
	}
	if p.Hint != "" {
		s += "; " + p.Hint
	}
	return s
}

// String returns the message with its line and hint.
func (w Warning) String() string { return Problem(w).String() }

// Problems is the error of Load. It lists everything that is wrong, in order of the lines.
type Problems struct {
	List     []Problem `json:"errors"`
	Warnings []Warning `json:"warnings,omitempty"`
	// More counts the problems beyond the first hundred, which are not in List.
	More int `json:"more,omitempty"`
}

// Error returns "validation errors:" and one problem per line.
func (p *Problems) Error() string {
	var b strings.Builder
	b.WriteString("validation errors:")
	for _, problem := range p.List {
		b.WriteString("\n" + problem.String())
	}
	if p.More > 0 {
		fmt.Fprintf(&b, "\nand %d more", p.More)
	}
	return b.String()
}

// Unwrap makes the error one of api.CodeInvalid.
func (p *Problems) Unwrap() error { return api.Errorf(api.CodeInvalid, "%s", p.Error()) }
