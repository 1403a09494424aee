package requests

import (
	"fmt"
	"math"
	"strings"
	"time"

	"slipway/api"
)

// Kind says why a request was logged.
type Kind string

// The kinds of logged requests.
const (
	KindFailed Kind = "failed"
	KindCut    Kind = "cut"
	KindShed   Kind = "shed"
	KindSlow   Kind = "slow"
)

// Source says where the status of a request came from.
type Source string

// The sources of a status.
const (
	ByApp    Source = "app"
	ByRouter Source = "router"
	ByClient Source = "client" // which left before the response
)

// Event is a failed or slow request. Routers write a sample of them to the service's log.
type Event struct {
	At      time.Time       `json:"at"` // when it ended
	Service api.ServiceName `json:"service"`
	Kind    Kind            `json:"kind"`
	Route   string          `json:"route"`
	Status  int             `json:"status"`
	By      Source          `json:"by"`
	Seconds float64         `json:"seconds"`
	Process api.ProcessID   `json:"process,omitempty"`
}

// LinePrefix begins the log line of every event.
const LinePrefix = "router: request="

// Line returns the event's log line. The log itself records the time and the service.
func (e Event) Line() []byte {
	return fmt.Appendf(nil, LinePrefix+"%s route=%q status=%d by=%s seconds=%.3f process=%q",
		e.Kind, e.Route, e.Status, e.By, e.Seconds, e.Process)
}

// ParseEvent reads the event in a log line. It ignores lines that an app has printed, whatever they look like.
func ParseEvent(l *api.LogLine) (Event, bool) {
	e := Event{At: l.At, Service: l.Service}
	if !strings.HasPrefix(string(l.Process), "router-") {
		return e, false
	}
	_, err := fmt.Sscanf(l.Text, LinePrefix+"%s route=%q status=%d by=%s seconds=%f process=%q",
		&e.Kind, &e.Route, &e.Status, &e.By, &e.Seconds, &e.Process)
	return e, err == nil && e.Seconds >= 0 && !math.IsInf(e.Seconds, 0)
}

// logMargin allows for clocks that differ, and for times that are printed in whole seconds.
const logMargin = 3 * time.Second

// LogsSince returns the start of the time in which the app may have logged something about the request.
func (e Event) LogsSince() time.Time {
	return e.At.Add(-time.Duration(e.Seconds*float64(time.Second)) - logMargin).UTC()
}

// LogsUntil returns the end of that time.
func (e Event) LogsUntil() time.Time { return e.At.Add(logMargin).UTC() }
