package logdrains

import (
	"bytes"
	"strconv"
	"strings"
	"unicode/utf8"

	"slipway/api/endpoint"
)

// facility is that of daemons, as with Docker. The priority of a message is the sum of it and its severity.
const facility = 3 << 3

// appNameMax is the length of the longest APP-NAME of RFC 5424, which is the name of the service.
const appNameMax = 48

// sequenceMax is the largest sequence number of RFC 5424 (7.3.1). After it comes 1.
const sequenceMax = 1<<31 - 1

// syslogTime is the time format of RFC 5424, which allows microseconds at most.
const syslogTime = "2006-01-02T15:04:05.000000Z07:00"

// appendMessage appends a message of RFC 5424. Its host name is the app, so that receivers list each app as a system.
// The process, the stream and the number identify a line, so that receivers recognise one that is sent again.
func appendMessage(b []byte, l *logLine, e *endpoint.Endpoint) []byte {
	start := len(b)
	if e.Template != "" {
		b = appendTemplate(b, l, e.Template)
		return b[:start+len(cut(b[start:], e.Max))]
	}
	b = append(b, '<')
	b = strconv.AppendInt(b, int64(facility+levels[l.level()].syslog), 10)
	b = append(b, ">1 "...)
	b = l.At.UTC().AppendFormat(b, syslogTime)
	service := l.Service[:min(len(l.Service), appNameMax)]
	for _, field := range [...]string{string(l.App), string(service), string(l.Process), l.Stream} {
		b = append(b, ' ')
		if field == "" {
			field = "-"
		}
		b = append(b, field...)
	}
	b = append(b, ` [meta sequenceId="`...)
	b = strconv.AppendUint(b, (l.Seq-1)%sequenceMax+1, 10)
	b = append(b, `"] `...)
	return append(b, cut(l.Text, e.Max-(len(b)-start))...)
}

// appendTemplate appends a message in the form that a user has chosen.
func appendTemplate(b []byte, l *logLine, template string) []byte {
	for {
		before, rest, found := strings.Cut(template, "{")
		b = append(b, before...)
		if !found {
			return b
		}
		name, after, _ := strings.Cut(rest, "}")
		template = after
		switch name {
		case "DATE":
			b = l.At.UTC().AppendFormat(b, syslogTime)
		case "GROUP":
			b = append(b, l.App...)
		case "SERVICE":
			b = append(b, l.Service...)
		case "CONTAINER":
			b = append(b, l.Process...)
		case "MESSAGE":
			b = append(b, l.Text...)
		default:
			b, template = append(b, '{'), rest
		}
	}
}

// cut returns the first bytes of a text, without splitting a character.
func cut(text []byte, limit int) []byte {
	if len(text) <= limit {
		return text
	}
	end := max(limit, 0)
	for back := 0; end > 0 && back < utf8.UTFMax && !utf8.RuneStart(text[end]); back++ {
		end--
	}
	return text[:end]
}

// endEscapes has the bytes at which some receivers end a message that has no length, in the octal notation of rsyslog.
var endEscapes = strings.NewReplacer("\x00", "#000", "\n", "#012", "\r", "#015")

// escapeEnds keeps the rest of a line from becoming a message of its own, which could name another app. A carriage
// return at the end stays, because nothing follows it.
func escapeEnds(text []byte) []byte {
	body := bytes.TrimSuffix(text, []byte("\r"))
	if !bytes.ContainsAny(body, "\x00\n\r") {
		return text
	}
	return append([]byte(endEscapes.Replace(string(body))), text[len(body):]...)
}

// appendFrame appends a message as it is sent over a stream: with its length in front (RFC 6587, 3.4.1), or with a
// newline at the end.
func appendFrame(b []byte, l *logLine, e *endpoint.Endpoint) []byte {
	if e.Newline {
		escaped := *l
		escaped.Text = escapeEnds(l.Text)
		return append(appendMessage(b, &escaped, e), '\n')
	}
	const digits = 7 // of the largest message
	start := len(b)
	b = append(b, "0000000 "...)
	b = appendMessage(b, l, e)
	var length [20]byte
	text := strconv.AppendInt(length[:0], int64(len(b)-start-digits-1), 10)
	skip := digits - len(text) // a length has no zeros in front
	copy(b[start:], text)
	copy(b[start+len(text):], b[start+digits:])
	return b[:len(b)-skip]
}
