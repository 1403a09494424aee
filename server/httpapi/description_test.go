package httpapi

import (
	"bytes"
	"fmt"
	"maps"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"slipway/api"
	"slipway/api/pb"
	"slipway/server/calls"
)

type (
	operation struct {
		ID          string             `json:"operationId"`
		Description string             `json:"description"`
		Tags        []string           `json:"tags"`
		Role        string             `json:"x-role,omitempty"`
		Security    []struct{}         `json:"security,omitzero"`
		Parameters  []parameter        `json:"parameters"`
		Body        content            `json:"requestBody"`
		Responses   map[string]content `json:"responses"`
	}
	parameter struct {
		Ref      string  `json:"$ref,omitempty"`
		Name     string  `json:"name,omitempty"`
		In       string  `json:"in,omitempty"`
		Required bool    `json:"required,omitempty"`
		Schema   *schema `json:"schema,omitempty"`
	}
	content struct {
		Ref         string           `json:"$ref,omitempty"`
		Description string           `json:"description,omitempty"`
		Headers     map[string]media `json:"headers,omitempty"`
		Types       map[string]media `json:"content,omitempty"`
	}
	media struct {
		Schema *schema `json:"schema"`
	}
)

func contentOf(description, kind string, s *schema) content {
	return content{Description: description, Types: map[string]media{kind: {s}}}
}

func (all *schemas) operation(c *calls.Call, tag string) operation {
	text := strings.TrimPrefix(all.of("slipway/server/control", c.Name+"()"), c.Name+" ")
	if text == "" {
		all.t.Fatalf("the handler of %s has no comment", c.Name)
	}
	o := operation{
		ID: c.Name, Description: strings.ToUpper(text[:1]) + text[1:], Role: c.Right.Role(), Tags: []string{tag},
		Parameters: sharedParameters(c),
		Responses:  map[string]content{"200": all.answer(c), "default": {Ref: "#/components/responses/CallFailure"}},
	}
	if c.Right == calls.Anyone {
		o.Security = []struct{}{}
	}
	request := c.Method().Input()
	if c.Request == reflect.TypeFor[pb.Frame]() {
		request = (&pb.Open{}).ProtoReflect().Descriptor()
	}
	if !isUpload(c.Method()) {
		o.Body = contentOf("", "application/json", all.ofMessage(request, requested))
		return o
	}
	o.Body = contentOf("The file.", fileType, &schema{})
	for _, f := range fieldsOf(request) {
		o.Parameters = append(o.Parameters, parameter{Name: string(f.Name()), In: "query", Schema: all.ofField(f, requested),
			Required: c == calls.StartDeploy.Call && f.Name() == "app"})
	}
	return o
}

func sharedParameters(c *calls.Call) (all []parameter) {
	names := []string{"AuditReason"}
	if c.Method().Input().Fields().ByName(requestID) != nil || c == calls.Session.Call {
		names = append(names, "Key")
	}
	stopsCopies := []string{"Scale", "Restart", "StopProcess", "KillProcess", "StopApp", "RenameApp", "MoveVolume", "BeginRestore",
		"ChangePassword"}
	if slices.Contains(c.Effect.Begins, api.OpDeployment) || slices.Contains(stopsCopies, string(c.Method().Name())) {
		names = append(names, "PlanConsent")
	}
	if isPaged(c) {
		names = append(names, "PageLimit", "PageCursor")
	}
	if sendsLines(c) {
		names = append(names, "StreamHeartbeat")
	}
	for _, name := range names {
		all = append(all, parameter{Ref: "#/components/parameters/" + name})
	}
	return all
}

func (all *schemas) answer(c *calls.Call) content {
	var s *schema
	switch {
	case isDownload(c):
		return contentOf("The file. After a failure, the connection breaks off.", fileType, &schema{})
	case c.Answer == reflect.TypeFor[pb.Documents]():
		s = listOf(all.ofType(c.Document, answered))
	case c.Answer == reflect.TypeFor[pb.Empty]():
		s = &schema{Type: "object"}
	case c.Document != nil:
		s = all.ofElement(c.Document, answered)
	default:
		s = all.ofMessage(c.Method().Output(), answered)
	}
	if !c.Method().IsStreamingServer() {
		answer := contentOf("The answer.", "application/json", s)
		if isPaged(c) {
			answer.Headers = map[string]media{nextCursorHeader: {&schema{Type: "string",
				Description: "The cursor of the next page. The last page has none."}}}
		}
		return answer
	}
	return contentOf("One JSON value on each line. After a failure, the last one is an error.", linesType, &schema{
		OneOf: []*schema{
			{Type: "object", Properties: map[string]*schema{"result": s}, Required: []string{"result"}},
			all.ofType(reflect.TypeFor[Failed](), answered),
		},
	})
}

const frame = `{
"openapi": "3.1.0",
"info": {"title": "Slipway", "version": "1", "description": "The control API of a rack. Start with Deploy and WaitForDeploy. x-role is the lowest role that may make a call. Later releases add calls, fields and values."},
"servers": [{"url": "/"}],
"security": [{"token": []}],
"tags": %s,
"paths": {
%s
},
"components": {
"securitySchemes": {"token": {"type": "http", "scheme": "bearer"}},
"parameters": {
"Key": {"name": "Idempotency-Key", "in": "header", "description": "The same request with the same key takes effect once.", "schema": {"type": "string", "maxLength": 255}},
"PlanConsent": {"name": "Slipway-Consent", "in": "header", "description": "What to do if the plan of a deployment is destructive, for example because it leaves data behind, or if the call would discard files outside of volumes: yes confirms it, hold requires approval for a deployment, and ask or no header refuses it.", "schema": {"type": "string"}},
"PageLimit": {"name": "limit", "in": "query", "description": "Return at most this many items. Without limit and cursor, the whole list is returned.", "schema": {"type": "integer", "minimum": 1, "maximum": 1000}},
"PageCursor": {"name": "cursor", "in": "query", "description": "The Slipway-Next-Cursor header of the previous page.", "schema": {"type": "string"}},
"StreamHeartbeat": {"name": "heartbeat", "in": "query", "description": "Send an empty line at this interval, in seconds.", "schema": {"type": "integer", "minimum": 1, "maximum": 3600}},
"AuditReason": {"name": "Slipway-Reason", "in": "header", "description": "Why you do this, for the audit log.", "schema": {"type": "string"}}
},
"responses": {
"CallFailure": {"description": "The call has failed.", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Failed"}}}}
},
"schemas": {
%s
}
}
}
`

// lines writes the members of an object, each on a line.
func lines[T any](members map[string]T) string {
	var all []string
	for _, key := range slices.Sorted(maps.Keys(members)) {
		all = append(all, fmt.Sprintf("%q: %s", key, pb.Marshal(members[key])))
	}
	return strings.Join(all, ",\n")
}

// TestDescription holds openapi.json against the table of calls. UPDATE=1 rewrites it.
func TestDescription(t *testing.T) {
	all := &schemas{newComments(t), map[string]*schema{}, map[string]string{}}
	var paths []string
	tags := groups(t)
	for _, tag := range tags {
		for _, c := range tag.calls {
			paths = append(paths, fmt.Sprintf(`%q: {"post":%s}`, Path+c.Name, pb.Marshal(all.operation(c, tag.Name))))
		}
	}
	for name := range all.named {
		if strings.Contains(frame, fmt.Sprintf("\n%q:", name)) {
			t.Errorf("a schema and another component are both named %s, which oapi-codegen refuses", name)
		}
	}
	want := fmt.Appendf(nil, frame, pb.Marshal(tags), strings.Join(paths, ",\n"), lines(all.named))
	if os.Getenv("UPDATE") != "" {
		if err := os.WriteFile("openapi.json", want, 0o644); err != nil {
			t.Fatal(err)
		}
	} else if !bytes.Equal(description, want) {
		t.Error("openapi.json is out of date; run: make reference")
	}
}
