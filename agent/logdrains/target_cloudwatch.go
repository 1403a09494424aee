package logdrains

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/api/endpoint"
	"slipway/internal/awsjson"
)

// Limits of CloudWatch for a batch. The queue of a drain is below that for the number of lines.
const (
	eventsBytesMax = 1 << 20
	eventOverhead  = 26 // bytes that count for each line
	eventsSpanMax  = 24 * time.Hour
)

// cloudWatch is a group of CloudWatch Logs. Each node has a stream there. Lines are JSON, so that people can search for
// their fields.
type cloudWatch struct {
	endpoint.Logs
	client awsjson.Client
	http   *http.Client
	body   bytes.Buffer
}

func newCloudWatch(e endpoint.Endpoint, secret string, trust *tls.Config) *cloudWatch {
	w := newWeb(e, api.DrainTarget{}, trust)
	return &cloudWatch{Logs: e.Logs, http: w.client, client: awsjson.Client{
		Region: e.Logs.Region, Endpoint: e.URL, HTTP: w.client, Keys: awsjson.Keys(e.Logs.AccessKey, secret),
	}}
}

// Gone returns nil: each call finds out by itself.
func (c *cloudWatch) Gone() <-chan struct{} { return nil }

// Unsettled returns 0: AWS has confirmed what it has.
func (c *cloudWatch) Unsettled() int { return 0 }

// Close closes idle connections.
func (c *cloudWatch) Close() { c.http.CloseIdleConnections() }

// event is a line as CloudWatch takes it.
type event struct {
	Timestamp int64  `json:"timestamp"` // ms since 1970
	Message   string `json:"message"`
}

// Send sends the lines in order of time, in as many calls as the limits need.
func (c *cloudWatch) Send(ctx context.Context, lines []logLine) outcome {
	order := make([]int, len(lines))
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(a, b int) int { return lines[a].At.Compare(lines[b].At) })
	all := outcome{}
	for rest := order; len(rest) > 0; {
		events := c.events(lines, rest)
		o := c.put(ctx, streamName(lines[0].Node), events)
		switch {
		case o.Verdict == batchAccepted:
		case o.Verdict == batchPartly:
			all.Verdict, all.Problem, all.Refused = batchPartly, o.Problem, all.Refused+o.Refused
		case len(rest) == len(order):
			return o
		default: // AWS has the others
			all.Verdict, all.Problem, all.Again = batchPartly, o.Problem, slices.Sorted(slices.Values(rest))
			return all
		}
		rest = rest[len(events):]
	}
	return all
}

// streamName returns the name of a node's stream, without the letters that AWS refuses.
func streamName(node string) string { return strings.NewReplacer(":", "-", "*", "-").Replace(node) }

// events returns the next lines that fit into a call.
func (c *cloudWatch) events(lines []logLine, rest []int) (events []event) {
	size := 0
	for _, i := range rest {
		c.body.Reset()
		encode(&c.body, endpoint.JSON, lines[i:i+1])
		text := strings.TrimSuffix(c.body.String(), "\n")
		size += len(text) + eventOverhead
		if len(events) > 0 && (size > eventsBytesMax || lines[i].At.Sub(lines[rest[0]].At) >= eventsSpanMax) {
			break
		}
		events = append(events, event{lines[i].At.UnixMilli(), text})
	}
	return events
}

// put sends events, and creates the stream and the group if they are missing.
func (c *cloudWatch) put(ctx context.Context, stream string, events []event) outcome {
	var answer struct {
		// The events before two of these indexes and those from the third on are refused. AWS answers with the status 200.
		RejectedLogEventsInfo struct {
			TooOldLogEventEndIndex, ExpiredLogEventEndIndex int
			TooNewLogEventStartIndex                        *int
		}
	}
	in := map[string]any{"logGroupName": c.Group, "logStreamName": stream, "logEvents": events}
	err := c.call(ctx, "PutLogEvents", in, &answer)
	if codeOf(err) == "ResourceNotFoundException" {
		if err = c.create(ctx, stream); err == nil {
			err = c.call(ctx, "PutLogEvents", in, &answer)
		}
	}
	if err != nil {
		return c.judge(err)
	}
	info := answer.RejectedLogEventsInfo
	refused := max(info.TooOldLogEventEndIndex, info.ExpiredLogEventEndIndex)
	if info.TooNewLogEventStartIndex != nil {
		refused += len(events) - *info.TooNewLogEventStartIndex
	}
	if refused == 0 {
		return outcome{}
	}
	return outcome{Verdict: batchPartly, Refused: min(refused, len(events)),
		Problem: "AWS refuses log lines that are older than 14 days or the retention of the group, or from the future; " +
			"check the clock of the node"}
}

// create creates the stream, and the group if it is missing too. Other nodes may do the same.
func (c *cloudWatch) create(ctx context.Context, stream string) error {
	in := map[string]any{"logGroupName": c.Group, "logStreamName": stream}
	err := c.call(ctx, "CreateLogStream", in, nil)
	if codeOf(err) == "ResourceNotFoundException" {
		err = c.call(ctx, "CreateLogGroup", map[string]any{"logGroupName": c.Group}, nil)
		if err == nil && c.Days > 0 {
			err = c.call(ctx, "PutRetentionPolicy", map[string]any{"logGroupName": c.Group, "retentionInDays": c.Days}, nil)
		}
		if err == nil || codeOf(err) == exists {
			err = c.call(ctx, "CreateLogStream", in, nil)
		}
	}
	if codeOf(err) == exists {
		return nil
	}
	return err
}

// exists is the code for something that exists already.
const exists = "ResourceAlreadyExistsException"

func (c *cloudWatch) call(ctx context.Context, action string, in, out any) error {
	_, err := c.client.Do(ctx, awsjson.Call{Service: "logs", Action: "Logs_20140328." + action, In: in, Out: out})
	return err
}

func codeOf(err error) string {
	refused, _ := awsjson.RefusalOf(err)
	return refused.Code
}

// judge returns the outcome of an error. Lines wait while the keys are wrong, because AWS says so clearly.
func (c *cloudWatch) judge(err error) outcome {
	refused, ok := awsjson.RefusalOf(err)
	if !ok {
		for next := errors.Unwrap(err); next != nil; next = errors.Unwrap(err) {
			err = next
		}
		return outcome{Verdict: sendAgain, Problem: fmt.Sprintf("no answer from CloudWatch in %s: %v", c.Region, err)}
	}
	o := outcome{Verdict: sendAgain, Problem: "AWS refuses: " + refused.Code}
	if m := strings.TrimRight(refused.Message, ". "); m != "" {
		o.Problem += ": " + excerpt([]byte(m))
	}
	switch refused.Code {
	case "InvalidParameterException":
		o.Verdict = batchTooLarge // smaller batches find the line that AWS does not want
	case "AccessDeniedException":
		o.Problem += "; give the keys of the log drain the rights that docs/reference/logs.md lists"
	case "UnrecognizedClientException", "ExpiredTokenException", "InvalidSignatureException":
		o.Problem += "; add the log drain again with other keys"
	case "ThrottlingException", "ServiceUnavailableException":
		o.Problem += "; the log drain tries again"
	}
	if refused.Request != "" {
		o.Problem += " (request " + refused.Request + ")"
	}
	return o
}
