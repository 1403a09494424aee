package dispatch

import (
	"bytes"
	"time"

	"slipway/api"
	"slipway/api/pb"
)

// readStatus reads what an agent reports about a process.
func readStatus(doc []byte) (api.ProcessReport, error) {
	if status, ok := readHealthy(doc); ok {
		return api.ProcessReport{ProcessStatus: status}, nil
	}
	return pb.Unmarshal[api.ProcessReport](doc)
}

// readHealthy reads the status of a process that runs and is healthy, as agents write it. Each process of a rack has
// this status once, and encoding/json takes ten times as long. ok is false for any other text.
func readHealthy(doc []byte) (s api.ProcessStatus, ok bool) {
	rest, ok := bytes.CutPrefix(doc, []byte(`{"state":"running","health":"healthy"`))
	if !ok {
		return s, false
	}
	s.State, s.Health = api.StateRunning, api.HealthHealthy
	if addr, after, found := cutMember(rest, `,"addr":"`); found {
		s.Addr, rest = string(addr), after
	}
	if s.Started, rest, ok = cutTime(rest, `,"started":"`); !ok {
		return s, false
	}
	s.Healthy, rest, ok = cutTime(rest, `,"healthy":"`)
	return s, ok && string(rest) == "}"
}

// cutMember cuts a member from the beginning of JSON, if it starts with a text and its value is a string without
// escapes.
func cutMember(doc []byte, start string) (value, rest []byte, ok bool) {
	if rest, ok = bytes.CutPrefix(doc, []byte(start)); ok {
		value, rest, ok = bytes.Cut(rest, []byte(`"`))
	}
	return value, rest, ok && plainText(value)
}

// cutTime is cutMember for a time.
func cutTime(doc []byte, start string) (t time.Time, rest []byte, ok bool) {
	value, rest, ok := cutMember(doc, start)
	ok = ok && t.UnmarshalText(value) == nil
	return t, rest, ok
}
