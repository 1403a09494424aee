package machines

import (
	"embed"
	"strings"

	"slipway/internal/engines/engine"
	"slipway/packaging/apt"
)

// script is a program for sh, which runs as root on a machine. Its text is an argument of ssh, so it has no secrets.
type script struct {
	name   string   // also of its file
	values []string // NAME=VALUE, quoted
	uses   []string // files with the functions that it calls
	apt    bool     // it uses apt.Script
}

// with returns the script with a variable.
func (s script) with(name, value string) script {
	s.values = append(s.values[:len(s.values):len(s.values)], name+"="+quote(value))
	return s
}

// String returns the whole text.
func (s script) String() string {
	text := ": step " + s.name + readScripts("prelude")
	if s.apt {
		text += apt.Script
	}
	return text + strings.Join(s.values, "\n") + readScripts(s.uses...) + readScripts(s.name)
}

//go:embed scripts
var scriptFiles embed.FS

// readScripts joins files of the folder scripts, without their comments.
func readScripts(names ...string) (text string) {
	for _, name := range names {
		text += "\n" + engine.Join(scriptFiles, name+".sh")
	}
	return text
}

// Each script is described at the top of its file.
var (
	probeScript      = script{name: "probe"}
	planScript       = script{name: "plan", apt: true}
	sendScript       = script{name: "send"}
	versionScript    = script{name: "unpack"}
	installScript    = script{name: "install", uses: []string{"package"}, apt: true}
	reviveScript     = script{name: "revive"}
	upgradeScript    = script{name: "upgrade", uses: []string{"package"}, apt: true}
	cleanScript      = script{name: "clean"}
	checkScript      = script{name: "check"}
	setupScript      = script{name: "setup"}
	accessScript     = script{name: "access"}
	joinScript       = script{name: "join"}
	runScript        = script{name: "run"}
	rebootScript     = script{name: "reboot"}
	journalScript    = script{name: "journal"}
	stopServerScript = script{name: "stop"}
	uninstallScript  = script{name: "uninstall", uses: []string{"uninstall_stop", "uninstall_remove"}}
)
