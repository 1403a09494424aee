package search

import (
	"bytes"
	"cmp"
	"encoding/json"
	"strings"
)

// Level is how serious a log line is. The zero value means that it is not known.
type Level uint8

// The levels, from the least serious to the most.
const (
	LevelDebug Level = iota + 1
	LevelInfo
	LevelWarning
	LevelError
	LevelFatal
)

// levelNames are what libraries call the levels. The numbers are those of pino and Bunyan.
var levelNames = map[string]Level{
	"trace": LevelDebug, "debug": LevelDebug, "10": LevelDebug, "20": LevelDebug,
	"info": LevelInfo, "information": LevelInfo, "notice": LevelInfo, "log": LevelInfo, "30": LevelInfo,
	"warn": LevelWarning, "warning": LevelWarning, "40": LevelWarning,
	"error": LevelError, "err": LevelError, "severe": LevelError, "50": LevelError,
	"fatal": LevelFatal, "critical": LevelFatal, "crit": LevelFatal, "panic": LevelFatal, "alert": LevelFatal,
	"emerg": LevelFatal, "emergency": LevelFatal, "60": LevelFatal,
}

const (
	// levelWords is among how many words at the start of a text its level is, and levelBytes within how many bytes.
	levelWords = 5
	levelBytes = 100
)

// LevelOf returns the level that a line names. If it names none, a line on stderr is an error, and any other is info.
func LevelOf(text []byte, stderr bool) Level {
	switch named := NamedLevel(text); {
	case named != 0:
		return named
	case stderr:
		return LevelError
	}
	return LevelInfo
}

// NamedLevel returns the level that a text names, or 0. It looks for a field of JSON, or for level=info, [info] or INFO
// in the first words.
func NamedLevel(text []byte) Level {
	if len(text) > 0 && text[0] == '{' {
		return levelOfJSON(text)
	}
	rest := text[:min(len(text), levelBytes)]
	for n := 0; n < levelWords && len(rest) > 0; n++ {
		var word []byte
		word, rest, _ = bytes.Cut(bytes.TrimLeft(rest, " "), []byte(" "))
		word, _, _ = bytes.Cut(word, []byte(":"))
		name, field := bytes.CutPrefix(word, []byte("level="))
		if name = bytes.Trim(name, `[]"`); len(name) < 3 || len(name) > len("information") {
			continue
		}
		if field || word[0] == '[' || capitals(word) {
			if l := levelNames[strings.ToLower(string(name))]; l != 0 {
				return l
			}
		}
	}
	return 0
}

func capitals(word []byte) bool {
	return !bytes.ContainsFunc(word, func(r rune) bool { return r < 'A' || r > 'Z' })
}

func levelOfJSON(text []byte) Level {
	var fields struct {
		Level, Severity, LevelName, LogLevel json.RawMessage
		Monolog                              json.RawMessage `json:"level_name"`
		ECS                                  json.RawMessage `json:"log.level"`
	}
	if json.Unmarshal(text, &fields) != nil {
		return 0
	}
	of := func(value []byte) Level { return levelNames[strings.ToLower(string(bytes.Trim(value, `"`)))] }
	return cmp.Or(of(fields.Level), of(fields.Severity), of(fields.LevelName), of(fields.LogLevel), of(fields.Monolog),
		of(fields.ECS))
}
