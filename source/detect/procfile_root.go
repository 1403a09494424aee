package detect

import (
	"path"
	"strings"
)

// runProcfileInRoot makes the commands of a Procfile start in its own directory, as they do on Heroku, if our image
// works in a directory below that.
func (l *detector) runProcfileInRoot() {
	const root = "/app"
	if l.own != nil || len(l.platforms) == 0 {
		return
	}
	e := l.platforms[0]
	if e.file != "Procfile" || e.earlier || !strings.HasPrefix(path.Clean(declaredBy(l.Dockerfile, "").workdir), root+"/") {
		return
	}
	inRoot := func(command string) string { return shellLine("cd " + root + " && " + command) }
	for _, s := range e.services {
		s.Command = inRoot(s.Command)
	}
	for _, t := range e.types {
		if guessed, found := strings.CutSuffix(e.release, t.command); found && (guessed == "" || e.amended) {
			e.release = guessed + inRoot(t.command)
			break
		}
	}
}

// shellLine returns a line for a shell, in which the last program replaces that shell, and so gets the signals.
func shellLine(line string) string {
	all := words(line)
	return all[len(all)-1]
}
