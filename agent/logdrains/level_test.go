package logdrains

import (
	"testing"

	"slipway/api/search"
)

var namedLevels = map[string]search.Level{
	`{"level":"error","msg":"no"}`:                         search.LevelError,
	`{"time":1,"level":30,"msg":"ERROR"}`:                  search.LevelInfo,
	`{"severity":"WARNING"}`:                               search.LevelWarning,
	`{"level":500,"level_name":"CRITICAL"}`:                search.LevelFatal,
	`{"user":{"level":"error"}}`:                           0,
	`{"level":"error"`:                                     0,
	`time=2026-01-02T03:04:05Z level=DEBUG msg=x`:          search.LevelDebug,
	`2026/01/02 03:04:05 [notice] 1#1: start worker`:       search.LevelInfo,
	`INFO:root:started`:                                    search.LevelInfo,
	`2026-01-02 03:04:05.678 UTC [7] LOG:  checkpoint`:     search.LevelInfo,
	`I, [2026-01-02T03:04:05 #1]  WARN -- : slow`:          search.LevelWarning,
	`no error was found`:                                   0,
	`GET /ERROR 200`:                                       0,
	`the user has written this into the form: FATAL`:       0,
	`    at Object.<anonymous> (/app/index.js:40:50) [50]`: 0,
	"": 0,
}

// TestLevels: a line has the level that it names. Without one, stderr is an error, unless the drain says otherwise.
func TestLevels(t *testing.T) {
	for text, named := range namedLevels {
		for _, c := range []struct {
			stream string
			info   bool
			want   search.Level
		}{{"stdout", false, search.LevelInfo}, {"stderr", false, search.LevelError}, {"stderr", true, search.LevelInfo}} {
			if named != 0 {
				c.want = named
			}
			l := logLine{logSource: &logSource{StderrInfo: c.info}, Stream: c.stream, Text: []byte(text)}
			if got := l.level(); got != c.want {
				t.Errorf("%s, %+v: %s", text, c, levels[got].name)
			}
		}
	}
}

func FuzzLevel(f *testing.F) {
	for text := range namedLevels {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		if l := (logLine{logSource: &logSource{}, Text: text}); levels[l.level()].name == "" {
			t.Errorf("%q has no level", text)
		}
	})
}
