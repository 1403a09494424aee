package source

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// transcript is a Terminal that keeps all that it is told.
type transcript struct {
	Silent
	strings.Builder
}

func (t *transcript) Say(format string, args ...any) { fmt.Fprintf(t, format+"\n", args...) }

func TestPackNamesScriptsWithCRLF(t *testing.T) {
	t.Parallel()
	const broken = "#!/bin/sh\r\necho\r\n"
	dir := writeTree(t, t.TempDir(), map[string]string{
		"bin/my start": broken, "docker/entry.sh": broken, ignoreFile: "ignored.sh\r\n",
		"ignored.sh": broken, "node_modules/.bin/tool": broken, "manage.py": "#!/usr/bin/env python\r\n",
		"good.sh": "#!/bin/sh\nprintf 'a\r\n'\n", "Dockerfile": "FROM scratch\r\n", "empty.sh": "",
	})
	headers, p := sent(t, dir)
	if !slices.Equal(p.crlf, []string{"bin/my start", "docker/entry.sh"}) {
		t.Errorf("broken scripts: %q", p.crlf)
	}
	if got := headers["docker/entry.sh"].Size; got != int64(len(broken)) {
		t.Errorf("the script was changed: it has %d bytes", got)
	}
	var said transcript
	tellBrokenScripts(&said, p.crlf)
	for _, want := range []string{"(CRLF): bin/my start, docker/entry.sh\n", "bin/my?start text eol=lf\n"} {
		if !strings.Contains(said.String(), want) {
			t.Errorf("the warning lacks %q:\n%s", want, said.String())
		}
	}
}
