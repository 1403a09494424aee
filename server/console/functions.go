package console

import (
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"html/template"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"slipway/api"
	"slipway/api/hostname"
	"slipway/api/pattern"
	"slipway/api/plain"
	"slipway/internal/requests"
	"slipway/source/edit"
)

// functions returns what the templates can call.
func (c *Console) functions() template.FuncMap {
	return template.FuncMap{
		"asset":     c.assets.address,
		"mark":      func(size int) template.HTML { return inline(c.assets.plain["mark.svg"], size) },
		"ago":       func(t time.Time) template.HTML { return ago(c.cfg.Now(), t) },
		"when":      when,
		"edits":     edit.Describe,
		"uploadMax": func() int64 { return int64(uploadMax) },
		"host":      hostname.Show,
		"trust":     func(cert *api.Certificate) string { return certificateState(c.cfg.Now(), cert) },
		"cores":     func(m api.MilliCPU) string { return number(float64(m) / 1000) },
		"many":      many,
		"back":      (*api.VolumeStatus).WayBack,
		"kept":      dataOf,
		"silenced":  silenced,
		"upper":     upper,
		"url":       breakable,
		"age":       age,
		"took":      took,
		"latency":   func(seconds float64) string { return took(time.Duration(seconds * float64(time.Second))) },
		"errorRate": requests.Percent,
		"after": func(from, to time.Time) string {
			if from.IsZero() || to.IsZero() {
				return "–"
			}
			return "+" + took(to.Sub(from))
		},
		"tone":    tone,
		"text":    clean,
		"percent": percent,
		"count":   count,
		"number":  number,
		"dict":    dict,
		"ranges":  func() []timeRange { return ranges },
		"form":    formNumber,
		"firstLine": func(text string) string {
			line, _, _ := strings.Cut(text, "\n")
			return line
		},
		"who": func(author string) string { // without the git host of an account
			return author[strings.IndexByte(author, ':')+1:]
		},
		"icon": icon,
		"short": func(id string) string { // of a digest or commit
			return id[:min(len(id), 10)]
		},
	}
}

// inline returns a picture as a part of the page, which takes no request.
func inline(svg []byte, size int) template.HTML {
	sized := fmt.Sprintf(`<svg width="%d" height="%[1]d" aria-hidden="true" `, size)
	return template.HTML(strings.Replace(string(svg), "<svg ", sized, 1)) //nolint:gosec // the file is in the program
}

// timeLayout is how pages write a time. console.js does the same in the user's zone.
const timeLayout = "2 Jan 2006 15:04:05 MST"

// rackTime matches a time as the rack writes it in its sentences.
var rackTime = pattern.New(`\b\d{4}-\d\d-\d\d \d\d:\d\d(:\d\d)? UTC\b`)

// withPageTimes writes the dates in one of the rack's sentences as pages do.
func withPageTimes(sentence string) string {
	return rackTime.ReplaceAllStringFunc(sentence, func(text string) string {
		date, clock, _ := strings.Cut(text, " ")
		day, err := time.Parse(time.DateOnly, date)
		if err != nil {
			return text
		}
		return day.Format("2 Jan 2006 ") + clock
	})
}

// ago writes how long ago a time is. A script keeps it up to date.
func ago(now, t time.Time) template.HTML {
	if t.IsZero() {
		return "–"
	}
	return template.HTML(fmt.Sprintf(`<time datetime="%s" title="%s">%s</time>`, //nolint:gosec // has nothing of users
		t.UTC().Format(time.RFC3339), t.UTC().Format(timeLayout), age(now.Sub(t))))
}

// when writes a time. A script writes it again, in the zone of the user.
func when(t time.Time) template.HTML {
	if t.IsZero() {
		return "–"
	}
	return template.HTML(fmt.Sprintf(`<time datetime="%s" class="at">%s</time>`, //nolint:gosec // has nothing of users
		t.UTC().Format(time.RFC3339), t.UTC().Format(timeLayout)))
}

// openers are words that begin messages, and are no names.
var openers = strings.Fields("this the there nothing you choose it its a no line app token validation left required")

// upper makes a message begin like a sentence, unless it begins with a name.
func upper(text string) string {
	if word, _, _ := strings.Cut(text, " "); slices.Contains(openers, word) {
		return strings.ToUpper(text[:1]) + text[1:]
	}
	return text
}

// breakable returns an address that can be broken into lines after its dots and slashes.
func breakable(value any) template.HTML {
	return template.HTML(breaks.Replace(template.HTMLEscapeString(clean(value)))) //nolint:gosec // it is escaped
}

var breaks = strings.NewReplacer("://", "://<wbr>", ".", ".<wbr>", "/", "/<wbr>", "_", "_<wbr>")

// age writes a duration with its largest unit. The script writes it in the same way.
func age(d time.Duration) string {
	d = max(d, 0)
	switch {
	case d < time.Minute:
		return fmt.Sprintf("%d s", int(d.Seconds()))
	case d < time.Hour:
		return fmt.Sprintf("%d min", int(d.Minutes()))
	case d < 48*time.Hour:
		return fmt.Sprintf("%d h", int(d.Hours()))
	}
	return fmt.Sprintf("%d days", int(d.Hours()/24))
}

// took writes how long something took, in the units of age. From a minute on, it uses two of them.
func took(d time.Duration) string {
	switch d = max(d, 0); {
	case d < 10*time.Millisecond:
		return number(float64(d)/float64(time.Millisecond)) + " ms"
	case d.Round(time.Millisecond) < time.Second:
		return fmt.Sprintf("%d ms", d.Round(time.Millisecond).Milliseconds())
	case d.Round(time.Second/10) < time.Minute:
		return fmt.Sprintf("%.1f s", d.Seconds())
	}
	large, small := time.Minute, time.Second
	if d >= 2*day {
		large, small = day, time.Hour
	} else if d >= time.Hour {
		large, small = time.Hour, time.Minute
	}
	if d = d.Round(small); d%large == 0 {
		return age(d)
	}
	return age(d) + " " + age(d%large)
}

// tones says how good a status is: ok, go (on its way), warn, bad, or off.
var tones = map[string]string{
	"running": "ok", "ready": "ok", "healthy": "ok", "alive": "ok", "succeeded": "ok", "complete": "ok", "active": "ok",
	"live": "ok", "kept": "ok", "proved": "ok", "valid": "ok", "sync": "ok", "sending": "ok",
	"updating": "go", "promoting": "go", "pending": "go", "assigned": "go", "pulling": "go", "starting": "go",
	"joining": "go", "stopping": "go", "building": "go", "queued": "go", "deploying": "go", "renaming": "go",
	"fetching": "go", "preparing": "go",
	"rolling-back": "warn", "rolling back": "warn", "draining": "warn", "cordoned": "warn", "waiting": "warn",
	"paused": "warn", "suspended": "warn", "degraded": "warn", "in trouble": "warn", "untried": "warn",
	"not renewed": "warn", "behind": "warn", "held": "warn", "blocked": "warn",
	"unhealthy": "bad", "failed": "bad", "crashed": "bad", "lost": "bad", "down": "bad", "silent": "bad",
	"deleting": "bad", "no response": "bad", "crashing": "bad", "damaged": "bad", "expired": "bad", "failing": "bad",
	"unreachable": "bad", "sick": "bad",
}

func tone(status string) string {
	if t := tones[status]; t != "" {
		return t
	}
	return "off"
}

// clean removes what controls a terminal, as the CLI does.
func clean(value any) string { return plain.Text(fmt.Sprint(value)) }

// percent returns how much of the whole an amount is, from 0 to 100.
func percent(part, whole any) int64 {
	p, w := reflect.ValueOf(part).Int(), reflect.ValueOf(whole).Int()
	if w <= 0 {
		return 0
	}
	return min(max(p*100/w, 0), 100)
}

// count writes a number with its noun.
func count(n int, one string) string {
	if n == 1 {
		return "1 " + one
	}
	switch {
	case strings.HasSuffix(one, "y"):
		return fmt.Sprintf("%s %sies", many(n), strings.TrimSuffix(one, "y"))
	case strings.HasSuffix(one, "s"):
		return fmt.Sprintf("%s %ses", many(n), one)
	}
	return fmt.Sprintf("%s %ss", many(n), one)
}

// number writes a measured value plainly: with about three digits, and never with an exponent.
func number(v float64) string {
	decimals := 0
	switch {
	case v > 0 && v < 0.01:
		return "< 0.01"
	case v < 10:
		decimals = 2
	case v < 100:
		decimals = 1
	}
	scale := math.Pow10(decimals)
	text := strconv.FormatFloat(math.Round(v*scale)/scale, 'f', -1, 64)
	for at := len(text) - 3; at > 0 && decimals == 0; at -= 3 {
		text = text[:at] + "," + text[at:]
	}
	return text
}

// many writes a whole number of any type.
func many(n any) string {
	return number(reflect.Indirect(reflect.ValueOf(n)).Convert(reflect.TypeFor[float64]()).Float())
}

// dict makes a map for a nested template.
func dict(pairs ...any) (map[string]any, error) {
	out := map[string]any{}
	for i := 0; i+1 < len(pairs); i += 2 {
		name, ok := pairs[i].(string)
		if !ok {
			return nil, fmt.Errorf("name %v is not a text", pairs[i])
		}
		out[name] = pairs[i+1]
	}
	return out, nil
}

// formNumber returns a number for a form.
func formNumber() string {
	b := make([]byte, 12)
	_, _ = rand.Read(b) // documented to never fail
	return hex.EncodeToString(b)
}

// stateOf describes how far a process is, in a word or two.
func stateOf(p *api.ProcessInfo) string {
	switch {
	case p.Paused != nil && p.Ready:
		return "paused"
	case p.Status == "draining", p.Status == "unhealthy", p.Status == "stopping":
		return p.Status
	case p.Ready:
		return "ready"
	case p.Status == "running" && p.Health == api.HealthHealthy:
		return "healthy"
	}
	return p.Status
}
