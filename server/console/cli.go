package console

import (
	"net/http"
	"strings"
)

// cliFile is the CLI for one system, among the files that the rack keeps.
type cliFile struct {
	Name, System, Digest string
	// Own means that it is for the system of the visitor.
	Own bool
}

// systems are those with a CLI: their names in Go, in a User-Agent, and for people.
var systems = [][3]string{
	{"darwin-arm64", "Macintosh", "macOS, Apple silicon"}, {"darwin-amd64", "Macintosh", "macOS, Intel"},
	{"linux-amd64", "Linux x86_64", "Linux, x86-64"}, {"linux-arm64", "Linux aarch64", "Linux, arm64"},
	{"windows-amd64.exe", "Windows", "Windows, x86-64"}, {"windows-arm64.exe", "Windows", "Windows, arm64"},
}

// cliFiles returns the downloads of the CLI, those for the visitor first. Browsers do not tell the processor of a Mac
// or of Windows.
func (l *call) cliFiles() (own []cliFile) {
	kept, _ := l.rack.KeptRelease(l) // without one, nothing is offered
	var others []cliFile
	for _, s := range systems {
		f, ok := kept.File("slipway-" + s[0])
		switch one := (cliFile{Name: f.Name, System: s[2], Digest: f.Digest}); {
		case !ok:
		case strings.Contains(l.r.UserAgent(), s[1]):
			one.Own = true
			own = append(own, one)
		default:
			others = append(others, one)
		}
	}
	return append(own, others...)
}

func downloadCLI(l *call, w http.ResponseWriter) error {
	name := "slipway"
	if strings.HasSuffix(l.r.PathValue("file"), ".exe") {
		name += ".exe"
	}
	attach(w, name)
	return l.rack.ReadReleaseFile(l, l.r.PathValue("file"), w)
}
