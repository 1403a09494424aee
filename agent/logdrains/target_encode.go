package logdrains

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"strconv"
	"time"

	"slipway/api"
	"slipway/api/endpoint"
)

// object is a JSON object.
type object = map[string]any

// Severities of OpenTelemetry. What a process writes to stderr counts as an error.
const (
	otlpInfo  = 9
	otlpError = 17
)

// encode writes the body of a request, and returns its content type.
func encode(b *bytes.Buffer, f endpoint.Format, lines []logLine) string {
	enc := json.NewEncoder(b)
	enc.SetEscapeHTML(false)
	write := func(doc any) { _ = enc.Encode(doc) } // neither a buffer nor these types can fail
	switch f {
	case endpoint.Loki, oldLoki:
		write(lokiBody(lines, f != oldLoki))
	case endpoint.Datadog:
		write(datadogBody(lines))
	case endpoint.OTLP:
		write(otlpBody(lines))
	case endpoint.Elasticsearch:
		for i := range lines {
			write(object{"create": object{"_id": identity(&lines[i])}})
			write(elasticsearchDocument(&lines[i]))
		}
		return "application/x-ndjson"
	default:
		for i := range lines {
			write(plainDocument(&lines[i]))
		}
		return "application/x-ndjson"
	}
	return "application/json"
}

// plain is a line as JSON. Its fields are those of `slipway logs --json`.
type plain struct {
	At      time.Time       `json:"at"`
	App     api.AppName     `json:"app"`
	Service api.ServiceName `json:"service,omitempty"`
	Process api.ProcessID   `json:"process"`
	Node    string          `json:"node"`
	Stream  string          `json:"stream"`
	Seq     uint64          `json:"seq"`
	Text    string          `json:"text"`
}

func plainDocument(l *logLine) plain {
	return plain{
		At: l.At.UTC(), App: l.App, Service: l.Service, Process: l.Process, Node: l.Node, Stream: l.Stream, Seq: l.Seq,
		Text: string(l.Text),
	}
}

func datadogBody(lines []logLine) []object {
	out := []object{}
	for i := range lines {
		l := &lines[i]
		status := "info"
		if l.Stream == "stderr" {
			status = "error"
		}
		out = append(out, object{
			"message": string(l.Text), "ddsource": "slipway", "service": cmp.Or(string(l.Service), string(l.App)),
			"hostname": l.Node, "status": status, "timestamp": l.At.UnixMilli(),
			"ddtags": fmt.Sprintf("app:%s,process:%s,stream:%s", l.App, l.Process, l.Stream),
		})
	}
	return out
}

// otlpBody has a resource for each log. In JSON, OpenTelemetry wants 64-bit numbers as text.
func otlpBody(lines []logLine) object {
	var order []*logSource
	records := map[*logSource][]object{}
	for i := range lines {
		l := &lines[i]
		if records[l.logSource] == nil {
			order = append(order, l.logSource)
		}
		severity, name := otlpInfo, "INFO"
		if l.Stream == "stderr" {
			severity, name = otlpError, "ERROR"
		}
		records[l.logSource] = append(records[l.logSource], object{
			"timeUnixNano": strconv.FormatInt(l.At.UnixNano(), 10), "severityNumber": severity, "severityText": name,
			"body": object{"stringValue": string(l.Text)}, "attributes": attributes("log.iostream", l.Stream),
		})
	}
	resources := []object{}
	for _, log := range order {
		resources = append(resources, object{
			"resource": object{"attributes": attributes(
				"service.name", cmp.Or(string(log.Service), string(log.App)), "service.namespace", string(log.App),
				"service.instance.id", string(log.Process), "host.name", log.Node,
			)},
			"scopeLogs": []object{{"scope": object{"name": "slipway"}, "logRecords": records[log]}},
		})
	}
	return object{"resourceLogs": resources}
}

// attributes returns pairs of names and values as OpenTelemetry writes them.
func attributes(pairs ...string) []object {
	out := []object{}
	for i := 0; i < len(pairs); i += 2 {
		out = append(out, object{"key": pairs[i], "value": object{"stringValue": pairs[i+1]}})
	}
	return out
}

// judgePartial reads how many lines OpenTelemetry refused. It does not say which, and they must not be sent again.
func judgePartial(body []byte, lines int) outcome {
	var answer struct {
		PartialSuccess struct {
			Rejected json.RawMessage `json:"rejectedLogRecords"` // a number, or one as text
			Message  string          `json:"errorMessage"`
		} `json:"partialSuccess"`
	}
	if json.Unmarshal(body, &answer) != nil {
		return outcome{} // the answer may be empty
	}
	n, _ := strconv.Atoi(string(bytes.Trim(answer.PartialSuccess.Rejected, `"`)))
	if n <= 0 {
		return outcome{}
	}
	return outcome{Verdict: batchPartly, Refused: min(n, lines),
		Problem: "log lines refused: " + excerpt([]byte(answer.PartialSuccess.Message))}
}
