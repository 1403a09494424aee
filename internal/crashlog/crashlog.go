// Package crashlog finds the error message in the last output of a process. Most runtimes print a stack trace after
// the message, so the last line rarely explains a crash. The results are for people: no decision may depend on them.
package crashlog

import (
	"fmt"
	"slices"
	"strings"

	"slipway/api/pattern"
)

const (
	// SearchLines is how many of a log's last lines are worth searching. A framework's stack trace can have hundreds.
	SearchLines = 500
	// An excerpt has at most excerptLines lines, and always ends with the log's last tailLines lines.
	excerptLines = 20
	tailLines    = 5
	// ordinaryMax is how many ordinary lines may follow an error. A process that printed more has survived the error.
	ordinaryMax = 12
	// prefixMax is how many bytes of a line are examined.
	prefixMax = 500
)

func anyOf(patterns ...string) *pattern.Pattern { return pattern.New(strings.Join(patterns, "|")) }

// message matches a line that names an error.
var message = anyOf(
	`(?:Error|Exception|Rejection)(?: \[\w+\])?: +\S`,                  // TypeError: x is not a function
	`^(?:\w+(?:\.|::))+[A-Z]\w*: +\S`,                                  // PG::UndefinedTable: no such table
	`^[\w.]+(?:Error|Exception)$|^(?:Exception in thread|Caused by:) `, // an exception may have no text
	`:\d+:in .*: .* \([A-Z][\w:]*\)$`,                                  // Ruby puts the class last
	`(?i:\b(?:error|fatal|panic)): +\S`,
	`\b(?:ERROR|FATAL|CRITICAL)[\] ]+\S|\[(?:error|emerg)\] |\blevel"?[=:] ?"?(?i:error|fatal)\b`, // log levels
	`\bSQLSTATE\[`,
)

// noise matches a line that follows an error without naming it, even if the line contains a word such as "error".
var noise = anyOf(
	`^\s*[\]})]*,?$|^\[\d+ lines omitted\]$`,
	`^\s+(?:at|from|File|thrown in) |^\s+\.\.\. \d+ |^#\d+ |^\S+:\d+:in .[^']*'$`, // stack frames
	`^goroutine \d+ |^created by |^\S+\(.*\)$|^\t\S+:\d+`,                         // stack frames of Go
	`^\s+\w+: (?:['"{]|undefined|null)`,                                           // properties of an error in Node
	`^Node\.js v\d|^exit status \d|^\(See full trace|^\(Background on this error`,
	// Launchers only repeat that their child has failed.
	`^npm (?:ERR!|error|notice)(?: |$)|^error Command failed|^error: script "|ELIFECYCLE|^make\S*: \*\*\*`,
	`Worker failed to boot|Shutting down: Master|Worker \(pid:\d+\) exited`,
)

func prefix(line string) string { return strings.TrimRight(line[:min(len(line), prefixMax)], "\r ") }

// colour matches the escape sequences that colour a terminal's text.
var colour = pattern.New("\x1b\\[[0-9;]*m")

func plain(line string) string { return colour.ReplaceAllString(line, "") }

// find returns the index of the last line that names an error, or -1 if the output does not end with an error.
func find(lines []string) int {
	ordinary := 0
	for i := len(lines) - 1; i >= 0 && ordinary <= ordinaryMax; i-- {
		switch line := plain(prefix(lines[i])); {
		case noise.MatchString(line):
		case message.MatchString(line):
			return i
		case line[0] != ' ' && line[0] != '\t':
			ordinary++
		}
	}
	return -1
}

// Excerpt returns the lines to keep as evidence: the last twenty. If the error message is further up, the excerpt
// begins at the message, and a marker replaces the middle of the stack trace.
func Excerpt(lines []string) []string {
	start := max(0, len(lines)-excerptLines)
	at := find(lines)
	if at < 0 || at >= start {
		return slices.Clone(lines[start:]) // a part of the slice would keep all lines in memory
	}
	cut := at + excerptLines - tailLines - 1
	resume := len(lines) - tailLines
	marker := fmt.Sprintf("[%d lines omitted]", resume-cut)
	return slices.Concat(lines[at:cut], []string{marker}, lines[resume:])
}

// Evidence quotes the line that names the error. It also quotes the last line unless that is part of a stack trace,
// because a process may give its real reason in words that do not look like an error.
func Evidence(lines []string) []string {
	last := len(lines) - 1
	for last >= 0 && strings.TrimSpace(lines[last]) == "" {
		last--
	}
	if last < 0 {
		return nil
	}
	lastLine := "last line: " + lines[last]
	at := find(lines)
	if at < 0 || at == last {
		return []string{lastLine}
	}
	evidence := []string{"error line: " + strings.TrimSpace(plain(lines[at]))}
	if !noise.MatchString(plain(prefix(lines[last]))) {
		evidence = append(evidence, lastLine)
	}
	return evidence
}
