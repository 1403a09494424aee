package logdrains

import "slipway/api/search"

// levels has the name of each level, its severity in OpenTelemetry, and that in syslog.
var levels = [...]struct {
	name, otlpName string
	otlp, syslog   int
}{
	search.LevelDebug:   {"debug", "DEBUG", 5, 7},
	search.LevelInfo:    {"info", "INFO", 9, 6},
	search.LevelWarning: {"warning", "WARN", 13, 4},
	search.LevelError:   {"error", "ERROR", 17, 3},
	search.LevelFatal:   {"critical", "FATAL", 21, 2},
}

// level returns the level that a line names, or else that of its stream.
func (l *logLine) level() search.Level {
	return search.LevelOf(l.Text, l.Stream == "stderr" && !l.StderrInfo)
}
