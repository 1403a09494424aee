package httpapi

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/test/bufconn"

	"slipway/api"
	"slipway/api/pb"
	"slipway/server/calls"
)

// handlers answer with what they were asked. An app "bad" makes a stream fail after its first message.
var handlers = []calls.Handler{
	calls.GetCaller.Handle(func(ctx context.Context, _ *pb.GetCallerRequest) (*api.Token, error) {
		if got := metadata.ValueFromIncomingContext(ctx, "authorization"); len(got) != 1 || got[0] != "Bearer good" {
			return nil, status.Error(codes.Unauthenticated, "no token")
		}
		return &api.Token{Name: "ann"}, nil
	}),
	calls.SetEnv.Handle(func(_ context.Context, r *pb.SetEnvRequest) (*api.ReleaseInfo, error) {
		return &api.ReleaseInfo{ID: api.ReleaseID(r.GetRequestId()), Description: fmt.Sprint(r.GetSet())}, nil
	}),
	calls.GetApp.Handle(func(_ context.Context, r *pb.AppRequest) (*api.AppInfo, error) {
		return nil, &api.Error{Code: api.Code(r.GetApp()), Reason: "why", Object: "what", Message: "no"}
	}),
	calls.ListDomains.Handle(func(context.Context, *pb.AppRequest) ([]api.Domain, error) {
		return []api.Domain{{Host: "b.test"}, {Host: "a.test"}, {Host: "b.test"}}, nil
	}),
	calls.BeginRestore.Handle(func(_ context.Context, r *pb.BeginRestoreRequest) (*api.Operation, error) {
		if r.GetSave() {
			return &api.Operation{Message: "saved first"}, nil
		}
		return &api.Operation{}, nil
	}),
	calls.Events.Handle(func(r *pb.EventsRequest, s grpc.ServerStreamingServer[pb.Document]) error {
		return errors.Join(s.Send(pb.Doc(api.Event{Type: "one"})), breaks(r.GetApp()))
	}),
	calls.ReadBackup.Handle(func(r *pb.ObjectRequest, s grpc.ServerStreamingServer[pb.BuildChunk]) error {
		return errors.Join(s.Send(&pb.BuildChunk{Data: []byte("\xff\x00")}), breaks(r.GetApp()))
	}),
	calls.UploadSource.Handle(func(s grpc.ClientStreamingServer[pb.UploadSourceRequest, pb.UploadSourceReply]) error {
		sum := sha256.New()
		for {
			r, err := s.Recv()
			if errors.Is(err, io.EOF) {
				return s.SendAndClose(&pb.UploadSourceReply{Digest: fmt.Sprintf("%x", sum.Sum(nil))})
			}
			if err := errors.Join(err, breaks(r.GetApp())); err != nil {
				return err
			}
			sum.Write(r.GetChunk())
		}
	}),
}

func breaks(app string) error {
	if app == "bad" {
		return api.Errorf(api.CodeConflict, "it broke")
	}
	return nil
}

type server struct {
	*httptest.Server
	t *testing.T
}

func serve(t *testing.T) server {
	rpc, listener := grpc.NewServer(grpc.MaxRecvMsgSize(bodyMax)), bufconn.Listen(1<<20)
	calls.Register(rpc, handlers)
	go rpc.Serve(listener) // until its Stop
	t.Cleanup(rpc.Stop)
	conn, err := grpc.NewClient("passthrough:///", grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return listener.DialContext(ctx) }))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	s := httptest.NewServer(New(conn))
	t.Cleanup(s.Close)
	return server{s, t}
}

// post returns the status and the answer; 0 if the connection broke off. header has names and values in turn.
func (s server) post(target, body string, header ...string) (int, string) {
	r, err := http.NewRequest(http.MethodPost, s.URL+Path+target, io.NopCloser(strings.NewReader(body)))
	if err != nil {
		s.t.Fatal(err)
	}
	r.Header.Set("Authorization", "Bearer good")
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	answer, err := s.Client().Do(r)
	if err != nil {
		return 0, err.Error()
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if err != nil {
		return 0, err.Error()
	}
	return answer.StatusCode, string(text)
}

func TestBadRequestsAreRefusedWithTheirPlace(t *testing.T) {
	s := serve(t)
	for _, c := range []struct {
		call, body   string
		status       int
		object, says string
	}{
		{"SetEnv", `{"ap": "shop"}`, 400, "ap", "did you mean app?"},
		{"SetEnv", `{"set": {"PORT": 80}}`, 400, "set.PORT", "put it in quotes"},
		{"SetEnv", `{"unset": "A"}`, 400, "unset", "a list"},
		{"SetEnv", `{"unset": [null]}`, 400, "unset.0", "null"},
		{"SetEnv", `{"app": "a", "app": "b"}`, 400, "app", "twice"},
		{"SetEnv", "{\n\"app\": \"a\",\n}", 400, "", "line "},
		{"SetEnv", `{} {}`, 400, "", "more follows"},
		{"SetEnv", `[]`, 400, "", "an object"},
		{"SetEnv", "{\"app\": \"\xe9\"}", 400, "", "UTF-8"},
		{"SetEnv", `{"request_id": "1"}`, 400, "request_id", "Idempotency-Key"},
		{"SetEnv?app=shop", ``, 400, "", "in the body"},
		{"SetEnv", `{"app": "` + strings.Repeat("x", bodyMax) + `"}`, 413, "", "the limit"},
		{"Events", `{"last": 3000000000}`, 400, "last", "32 bits"},
		{"PutTeam", `{"team": {"name": "a", "quota": {"memroy": 1}}}`, 400, "team.quota.memroy", "did you mean memory?"},
		{"WhatIf", `{"deploy": "a", "remove_node": "b"}`, 400, "remove_node", "excludes deploy"},
		{"Session", `{"node": "n1"}`, 400, "node", "no such field"},
		{"UploadSource?ap=shop", "file", 400, "ap", "did you mean app?"},
		{"SetEnw", ``, 404, "", "SetEnv"},
		{"ListApps", ``, 501, "", ""},
		{"GetApp", `{"app": "` + string(api.CodeNotFound) + `"}`, 404, "what", "no"},
		{"GetApp", `{"app": "` + string(api.CodeConflict) + `"}`, 409, "what", "no"},
		{"UploadSource?app=bad", strings.Repeat("x", 1<<10), 409, "", "it broke"},
	} {
		status, text := s.post(c.call, c.body)
		var got Failed
		if err := json.Unmarshal([]byte(text), &got); err != nil || status != c.status || got.Error.Status != status ||
			got.Error.Code == "" || c.object != "" && got.Error.Object != c.object ||
			!strings.Contains(got.Error.Message, c.says) {
			t.Errorf("%s %.60s: %d %.300s", c.call, c.body, status, text)
		}
	}
}

func TestTheServerReadsLittleOfAStranger(t *testing.T) {
	s, body := serve(t), `{"app": "`+strings.Repeat("x", 2*strangerMax)+`"}`
	if status, text := s.post("SetEnv", body, "Authorization", "Bearer bad"); status != http.StatusUnauthorized {
		t.Errorf("%d %.200s", status, text)
	}
	if status, text := s.post("SetEnv", "\ufeff"+body); status != http.StatusOK {
		t.Errorf("%d %.200s", status, text)
	}
}

func TestAKeyIdentifiesOneRequest(t *testing.T) {
	s := serve(t)
	id := func(key, body string) string {
		_, text := s.post("SetEnv", body, "Idempotency-Key", key)
		var got api.ReleaseInfo
		if err := json.Unmarshal([]byte(text), &got); err != nil || got.ID == "" {
			t.Fatal(text, err)
		}
		return string(got.ID)
	}
	const body = `{"app": "shop", "set": {"A": "1", "B": "2"}}`
	first := id("k", body)
	if first != id("k", `{"set":{"B":"2","A":"1"},"app":"shop"}`) {
		t.Error("a repeat has another ID")
	}
	keyless := id("", body)
	if first == id("other", body) || first == id("k", `{"app": "shop"}`) || keyless == id("", body) {
		t.Error("another request has the same ID")
	}
}

func TestStreamsAndFiles(t *testing.T) {
	s := serve(t)
	if status, text := s.post("Events", ""); status != 200 || !strings.HasPrefix(text, `{"result":{`) ||
		strings.Count(text, "\n") != 1 {
		t.Errorf("a stream: %d %s", status, text)
	}
	if _, text := s.post("Events", `{"app": "bad"}`); !strings.Contains(text, "}\n"+`{"error":{"status":409`) {
		t.Errorf("a stream that fails: %s", text)
	}
	if status, text := s.post("ReadBackup", ""); status != 200 || text != "\xff\x00" {
		t.Errorf("a file: %d %q", status, text)
	}
	if status, text := s.post("ReadBackup", `{"app": "bad"}`); status != 0 {
		t.Errorf("half a file looks whole: %d %q", status, text)
	}
	file := strings.Repeat("0123456789", chunkSize)
	if _, text := s.post("UploadSource?app=shop", file); !strings.Contains(text,
		fmt.Sprintf("%x", sha256.Sum256([]byte(file)))) {
		t.Errorf("an upload: %s", text)
	}
}

// FuzzRequests: what a request accepts comes back the same from its own JSON.
func FuzzRequests(f *testing.F) {
	all := calls.All()
	for i, c := range all {
		if c == calls.SetEnv.Call || c == calls.PutTeam.Call || c == calls.WhatIf.Call {
			f.Add(uint8(i), `{"app": "a", "set": {"A": "1"}, "unset": ["B"]}`)
			f.Add(uint8(i), `{"team": {"name": "a", "quota": {"cpu": 1}}, "create": true}`)
		}
	}
	f.Fuzz(func(t *testing.T, call uint8, body string) {
		c := all[int(call)%len(all)]
		first, second := newMessage(c.Request).ProtoReflect(), newMessage(c.Request).ProtoReflect()
		if decodeRequest([]byte(body), first) != nil {
			return
		}
		text := pb.Marshal(encode(first))
		if err := decodeRequest(text, second); err != nil || string(pb.Marshal(encode(second))) != string(text) {
			t.Errorf("%s: %s became %s: %v", c.Name, body, text, err)
		}
	})
}

func TestRiskyDefaultsStillWorkAndWarn(t *testing.T) {
	s := serve(t)
	for _, c := range []struct {
		call, body string
		warns      bool
	}{
		{"SetEnv", `{"replace": true}`, true},
		{"SetEnv", `{"replace": true, "set": {"A": "1"}}`, false},
		{"BeginRestore", `{}`, false},
	} {
		if w := s.record(c.call, c.body); w.Code != http.StatusOK || (w.Header().Get(warningHeader) != "") != c.warns {
			t.Errorf("%s %s: %d %v", c.call, c.body, w.Code, w.Header())
		}
	}
}

func TestARestoreBacksUpTheCurrentDataByDefault(t *testing.T) {
	s := serve(t)
	for body, saves := range map[string]bool{
		``: true, `{"path": "/data/a"}`: true, `{"save": null}`: true, `{"save": true}`: true, `{"save": false}`: false,
	} {
		w := s.record("BeginRestore", body)
		if w.Code != http.StatusOK || strings.Contains(w.Body.String(), "saved first") != saves {
			t.Errorf("%s: %d %s", body, w.Code, w.Body)
		}
	}
}

func TestALargeArchiveIsRefusedBeforeItIsRead(t *testing.T) {
	r, w := httptest.NewRequest(http.MethodPost, Path+"Deploy?app=shop", nil), httptest.NewRecorder()
	r.ContentLength = int64(calls.ArchiveMax) + 1
	if New(nil).ServeHTTP(w, r); w.Code != http.StatusRequestEntityTooLarge {
		t.Errorf("%d %s", w.Code, w.Body)
	}
}
