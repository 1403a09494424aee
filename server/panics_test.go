package server

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	"slipway/api"
	"slipway/api/pb"
	"slipway/e2e/await"
	"slipway/e2e/need"
	"slipway/server/panics"
)

// brokenAgents panics in every method, because the embedded interface is nil.
type brokenAgents struct{ pb.AgentsServer }

func TestAPanicFailsOneCallOrStream(t *testing.T) {
	recorder := panics.NewRecorder(slog.New(slog.DiscardHandler))
	listener := newMemoryListener()
	s := grpc.NewServer(recoverCalls(recorder)...)
	pb.RegisterAgentsServer(s, brokenAgents{})
	go s.Serve(listener)
	defer s.Stop()
	conn, err := grpc.NewClient("passthrough:///inside", grpc.WithContextDialer(listener.dial),
		grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	agents := pb.NewAgentsClient(conn)
	if _, err := agents.Register(t.Context(), &pb.RegisterRequest{}); status.Code(err) != codes.Internal {
		t.Errorf("the call: %v", err)
	}
	stream, err := agents.Attach(t.Context())
	if err == nil {
		_, err = stream.Recv()
	}
	if got := recorder.Summary(); status.Code(err) != codes.Internal || got.Count != 2 || got.What != "the call Attach" {
		t.Errorf("the stream: %v, after %+v", err, got)
	}
}

func TestAPanicFailsOneRequest(t *testing.T) {
	recorder := panics.NewRecorder(slog.New(slog.DiscardHandler))
	web := httptest.NewServer(recoverRequests(recorder, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/half":
			io.WriteString(w, "the first half")
		case "/aborted":
			panic(http.ErrAbortHandler)
		default:
			w.Header().Set("Content-Encoding", "gzip")
		}
		panic("a bug")
	})))
	defer web.Close()
	post := func(path string) string {
		answer, err := web.Client().Post(web.URL+path, "", nil)
		if err != nil {
			return "broken"
		}
		defer answer.Body.Close()
		body, _ := io.ReadAll(answer.Body)
		return fmt.Sprintf("%d %s", answer.StatusCode, body)
	}
	for path, want := range map[string]string{
		"/console/apps/shop": `500 an HTTP request to "/console" failed because of a bug`,
		"/v1/GetApp":         `500 {"error":{"status":500,"code":"internal"`,
		"/half":              "broken",
		"/aborted":           "broken",
	} {
		if got := post(path); !strings.HasPrefix(got, want) {
			t.Errorf("%s: %s, want %s", path, got, want)
		}
	}
	if got := recorder.Summary().Count; got != 3 {
		t.Errorf("%d panics were recorded, want 3: an aborted response is no bug", got)
	}
}

// A client that knows three servers sends a call that panics only once. The leader also reports a follower's panic.
func TestAPanicDoesNotSpreadToOtherServers(t *testing.T) {
	need.Time(t)
	t.Parallel()
	all := startThreeWith(t, func(cfg *Config) { cfg.LookUp = brokenResolver{} })
	leader := awaitLeader(t, all)
	follower := all[(leader+1)%3]
	rack := admin(t, all[0], []*member{follower, all[leader], all[(leader+2)%3]})
	if _, err := rack.CheckDomains(t.Context(), ""); api.CodeOf(err) != api.CodeInternal {
		t.Fatalf("the call: %v", err)
	}
	count := 0
	for _, m := range all {
		count += m.panics.Summary().Count
	}
	if count != 1 {
		t.Errorf("one call has caused %d panics", count)
	}
	_ = panics.Catch(panics.WithRecorder(t.Context(), follower.panics), func() error { panic("in its console") })
	await.For(t, "troubles of two servers", time.Minute, func() (string, bool) {
		list, err := rack.Troubles(t.Context(), "")
		return fmt.Sprint(list, err), strings.Count(fmt.Sprint(list), "ran into a bug") == 2
	})
}

type brokenResolver struct{}

func (brokenResolver) LookupNetIP(context.Context, string, string) ([]netip.Addr, error) {
	panic("a bug")
}
