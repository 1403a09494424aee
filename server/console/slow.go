package console

import (
	"context"
	"errors"
	"strings"
	"time"
)

// What nodes measure and what DNS says can take seconds. A page does not wait for it: its stream brings it.
const (
	hurryMax   = 40 * time.Millisecond
	patientMax = 5 * time.Second
	// hurryNodes is the size of a rack from which a page does not even ask: the rack would do the work twice.
	hurryNodes = 100
	// slowAge is how long a stream uses such an answer again: nodes measure every 15 seconds.
	slowAge = 15 * time.Second
)

// errLate means that the page has not waited for an answer.
var errLate = errors.New("the answer has not come yet")

// streams reports whether the request asks for the changes of a page.
func (l *call) streams() bool { return strings.Contains(l.r.Header.Get("Accept"), "text/event-stream") }

// patient reports whether the request waits for slow answers.
func (l *call) patient() bool { return l.streams() || l.query("wait") != "" }

// slowAnswer is the last slow answer that a page has got. Each question of a page has its own.
type slowAnswer struct {
	key   string
	at    time.Time
	value any
	err   error // nil or errLate
}

// slowly returns an answer that can take long. key changes with the question. Without scripts, a browser gets it with
// ?wait=1.
func slowly[T any](l *call, key string, ask func(ctx context.Context) (T, error)) (T, error) {
	return slowlyInto(l, &l.slow, patientMax, key, ask)
}

// slowlyInto is slowly with its own place for the last answer, and its own limit for a patient request.
func slowlyInto[T any](
	l *call, last *slowAnswer, most time.Duration, key string, ask func(ctx context.Context) (T, error),
) (T, error) {
	if value, ok := last.value.(T); ok && last.key == key && l.now.Sub(last.at) < slowAge {
		return value, last.err
	}
	patience := l.hurry
	if l.patient() {
		patience = most
	} else if info, err := l.rackInfo(); err == nil && info.Nodes > hurryNodes {
		patience = 0
	}
	began := time.Now()
	ctx, cancel := context.WithTimeout(l, patience)
	defer cancel()
	value, err := ask(ctx)
	l.waited += time.Since(began)
	if time.Since(began) >= patience { // the rack may notice that before ctx does
		err = errLate
	}
	if err == nil || errors.Is(err, errLate) { // else a node that is away would hold up every version of the page
		*last = slowAnswer{key, l.now, value, err}
	}
	return value, err
}
