package commands

import (
	"fmt"
	"io"
	"strconv"
	"strings"

	"slipway/api"
	"slipway/api/pattern"
	"slipway/cmd/slipway/shell"
)

// This file has as much of the protocol of git push as a receiver needs that stores nothing; see gitprotocol-pack(5).

// refUpdate is a request to point a branch or a tag at an object.
type refUpdate struct{ to, ref string }

const branches = "refs/heads/"

var (
	objectRule = pattern.New(`^([0-9a-f]{40}|[0-9a-f]{64})$`)
	updateRule = pattern.New(`^[0-9a-f]{40,64} ([0-9a-f]{40,64}) (refs/\S+)$`)
)

// parseUpdate reads a line with the old object, the new one, and the name. Hooks get the same lines.
func parseUpdate(line string) (refUpdate, error) {
	m := updateRule.FindStringSubmatch(line)
	if m == nil {
		return refUpdate{}, api.Errorf(api.CodeInvalid, "%q is not what git sends in a push", shell.OneLine(line))
	}
	return refUpdate{m[1], m[2]}, nil
}

// readUpdates reads what git wants to change; nothing if it sees no need, or has refused the push itself.
func readUpdates(in io.Reader) (all []refUpdate, err error) {
	for {
		head := make([]byte, 4)
		if _, err := io.ReadFull(in, head); err != nil {
			return nil, fmt.Errorf("git has ended the push: %w", err)
		}
		size, err := strconv.ParseUint(string(head), 16, 16)
		if err != nil || size > 0 && size <= 4 {
			return nil, api.Errorf(api.CodeInvalid, "%q is not what git sends in a push", head)
		}
		if size == 0 {
			return all, nil
		}
		packet := make([]byte, size-4)
		if _, err := io.ReadFull(in, packet); err != nil {
			return nil, fmt.Errorf("git has ended the push: %w", err)
		}
		line, _, _ := strings.Cut(strings.TrimSuffix(string(packet), "\n"), "\x00") // its capabilities follow
		if strings.HasPrefix(line, "shallow ") {
			continue
		}
		u, err := parseUpdate(line)
		if err != nil {
			return nil, err
		}
		all = append(all, u)
	}
}

// writePackets writes lines, and the mark for their end.
func writePackets(out io.Writer, lines []string) error {
	var b strings.Builder
	for _, line := range lines {
		fmt.Fprintf(&b, "%04x%s\n", len(line)+5, line)
	}
	_, err := io.WriteString(out, b.String()+"0000")
	return err
}

// advertisement returns what git is told first: the object of the branch, "" for none, and objects that it need not
// send. format is sha1 or sha256. Git is not offered to delete branches, so it refuses that.
func advertisement(format, branch, object string, have []string) (lines []string) {
	if object != "" {
		lines = append(lines, object+" "+branches+branch)
	}
	for _, id := range have {
		lines = append(lines, id+" .have")
	}
	if len(lines) == 0 {
		lines = append(lines, strings.Repeat("0", map[string]int{"sha1": 40, "sha256": 64}[format])+" capabilities^{}")
	}
	lines[0] += "\x00report-status atomic object-format=" + format
	return lines
}

// report returns the answer to updates: all are accepted, or none.
func report(updates []refUpdate, accepted bool) []string {
	lines := []string{"unpack ok"}
	for _, u := range updates {
		if accepted {
			lines = append(lines, "ok "+u.ref)
		} else {
			lines = append(lines, "ng "+u.ref+" see the error of slipway")
		}
	}
	return lines
}
