package commands

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"slipway/api"
)

func TestTheOutputOfATaskIsExactOrAFault(t *testing.T) {
	piece := func(seq uint64, text string) api.LogLine {
		return api.LogLine{Process: "p", Stream: "stdout", Seq: seq, Bytes: api.Binary(text)}
	}
	end := api.LogLine{Process: "p", Stream: "system", End: true}
	started := api.LogLine{Process: "p", Stream: "system", Seq: 9, Text: "started"}
	dropped := api.LogLine{Process: "p", Stream: "system", Seq: 3, Dropped: 2}
	down := api.LogLine{Stream: "system", Text: "node n2 is down"}
	for name, c := range map[string]struct {
		lines      []api.LogLine
		out, fault string
	}{
		"exact":                  {[]api.LogLine{started, piece(1, "a"), piece(2, "b\n"), piece(3, "\xff"), end}, "ab\n\xff", ""},
		"another node is down":   {[]api.LogLine{down, end}, "", ""},
		"the start is gone":      {[]api.LogLine{piece(5, "e"), end}, "e", "4 lines"},
		"a gap":                  {[]api.LogLine{piece(1, "a"), piece(3, "c"), end}, "ac", "1 line "},
		"a gap that is reported": {[]api.LogLine{piece(1, "a"), dropped, dropped, piece(4, "d"), end}, "ad", "2 lines"},
		"the last are dropped":   {[]api.LogLine{piece(1, "a"), dropped, end}, "a", "2 lines"},
		"no end":                 {[]api.LogLine{piece(1, "a")}, "a", "does not have its end"},
		"the node is lost":       {[]api.LogLine{piece(1, "a"), down}, "a", "n2 is down"},
		"nothing was read":       {[]api.LogLine{down}, "", "n2 is down"},
		"the log is gone":        {nil, "", "no node has it"},
	} {
		var out strings.Builder
		o := &taskOutput{stdout: &out, stderr: io.Discard, tries: map[api.ProcessID]*tryOutput{}}
		if err := o.print(c.lines); err != nil || out.String() != c.out {
			t.Errorf("%s: prints %.80q, %v", name, out.String(), err)
		}
		if err := o.fault(); (err == nil) != (c.fault == "") || !strings.Contains(fmt.Sprint(err), c.fault) {
			t.Errorf("%s: %v, want %q", name, err, c.fault)
		}
	}
}
