package bubble

import (
	"context"
	"errors"
	"fmt"
	"html"
	"io"
	"net/http"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"slipway/api"
	"slipway/api/pb"
	"slipway/server/calls"
	convoxapi "slipway/server/convox"
)

// searcher collects all that one token can get from a rack, and fails the test if it contains a secret.
type searcher struct {
	*rack
	who, token string
	secrets    []string
	apps       []api.AppName
	ids        map[api.AppName][]string // of their objects
	answered   map[string]bool          // the calls that have accepted a request
	all        strings.Builder
}

func (s *searcher) got(from, text string) {
	s.t.Helper()
	s.all.WriteString(text)
	for _, secret := range append(s.secrets, "$sealed.") { // nobody needs to see a sealed text either
		if at := strings.Index(text, secret); at >= 0 {
			s.t.Errorf("%s gets a secret from %s: %q", s.who, from, text[max(0, at-120):min(len(text), at+60)])
		}
	}
}

// searchCalls makes every call that only reads, for each app and each of its objects.
func (s *searcher) searchCalls() {
	c := newCaller(s.rack, 0)
	defer c.conn.Close()
	for _, call := range calls.All() {
		if !call.Effect.Reads() && call != calls.Session.Call {
			continue
		}
		for _, app := range append(s.apps, "") {
			for _, request := range requestsFor(call, app, s.ids[app]) {
				s.got(call.Name, s.answersTo(c.conn, call, request))
			}
		}
	}
}

// requestsFor returns requests that ask a call for as much as possible.
func requestsFor(call *calls.Call, app api.AppName, ids []string) (all []proto.Message) {
	name, now := string(app), time.Now()
	switch call {
	case calls.Session.Call:
		return []proto.Message{&pb.Frame{Kind: &pb.Frame_Open{Open: &pb.Open{Kind: "logs", App: name,
			Query: pb.Marshal(api.LogQuery{Previous: true})}}}}
	case calls.Events.Call:
		return []proto.Message{&pb.EventsRequest{App: name, Last: 10_000, Past: true}}
	case calls.QueryMetrics.Call:
		return []proto.Message{&pb.MetricsRequest{App: name,
			Query: pb.Marshal(api.MetricsQuery{Query: `{__name__=~".+"}`, From: now.Add(-time.Hour), To: now, Names: true})}}
	case calls.WhatIf.Call:
		return []proto.Message{&pb.WhatIfRequest{App: name, Change: &pb.WhatIfRequest_DrainNode{DrainNode: "n1"}},
			&pb.WhatIfRequest{App: name, Change: &pb.WhatIfRequest_Deploy{Deploy: secretive}}}
	}
	fixed := map[protoreflect.Name]string{"app": name, "service": "web", "node": "n1", "resource": "db"}
	for _, id := range append([]string{""}, ids...) {
		request := reflect.New(call.Request).Interface().(proto.Message)
		m, takesID := request.ProtoReflect(), false
		for i := range m.Descriptor().Fields().Len() {
			switch f := m.Descriptor().Fields().Get(i); {
			case fixed[f.Name()] != "" && f.Kind() == protoreflect.StringKind:
				m.Set(f, protoreflect.ValueOfString(fixed[f.Name()]))
			case slices.Contains([]protoreflect.Name{"id", "build", "from"}, f.Name()) && f.Kind() == protoreflect.StringKind:
				m.Set(f, protoreflect.ValueOfString(id))
				takesID = true
			case f.Name() == "all" && f.Kind() == protoreflect.BoolKind:
				m.Set(f, protoreflect.ValueOfBool(true))
			}
		}
		all = append(all, request)
		if f := m.Descriptor().Fields().ByName("reveal"); f != nil {
			revealing := proto.Clone(request)
			revealing.ProtoReflect().Set(f, protoreflect.ValueOfBool(true))
			all = append(all, revealing)
		}
		if !takesID {
			break
		}
	}
	return all
}

// answersTo returns all answers of a call, and its error.
func (s *searcher) answersTo(conn *grpc.ClientConn, call *calls.Call, request proto.Message) (text string) {
	ctx, cancel := context.WithTimeout(s.ctx, 5*time.Second)
	defer cancel()
	ctx = metadata.AppendToOutgoingContext(ctx, "authorization", "Bearer "+s.token)
	stream, err := conn.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, call.Path())
	s.must(nil, err)
	_ = stream.SendMsg(request) // RecvMsg returns the cause
	_ = stream.CloseSend()
	for {
		answer := reflect.New(call.Answer).Interface().(proto.Message)
		if err := stream.RecvMsg(answer); errors.Is(err, io.EOF) {
			s.answered[call.Name] = true
			return text
		} else if err != nil {
			return text + err.Error()
		}
		wire, err := proto.Marshal(answer)
		s.must(nil, err)
		s.answered[call.Name], text = true, text+string(wire)
	}
}

// findsNoHiddenText searches the logs of shop for a secret, and for something else in the same line.
func (s *searcher) findsNoHiddenText() {
	c := newCaller(s.rack, 0)
	defer c.conn.Close()
	for filter, want := range map[string]bool{planted: false, "postgres://": true} {
		for _, last := range []int{0, 1} {
			query := pb.Marshal(api.LogQuery{Previous: true, Filter: filter, Last: last, Near: 1})
			open := &pb.Frame{Kind: &pb.Frame_Open{Open: &pb.Open{Kind: "logs", App: "shop", Query: query}}}
			if got := s.answersTo(c.conn, calls.Session.Call, open); strings.Contains(got, `"text"`) != want {
				s.t.Errorf("%s searches the logs for %s, and gets %q", s.who, filter, got)
			}
		}
	}
}

var consoleLink = regexp.MustCompile(`href="(/console/[^"#]*)`)

// searchConsole follows the links of the console, and returns how many pages it has read. It also opens the pages of
// the apps that the token does not reach.
func (s *searcher) searchConsole() (pages int) {
	c := (&convox{r: s.rack}).program()
	defer c.http.CloseIdleConnections()
	cookie, queue, seen := c.signIn(s.token), []string{"/console/"}, map[string]int{}
	for _, app := range s.apps {
		for _, page := range []string{"", "/variables", "/logs", "/logs/download", "/events", "/deployments"} {
			queue = append(queue, "/console/apps/"+string(app)+page)
		}
	}
	for ; len(queue) > 0; queue = queue[1:] {
		address := queue[0]
		path, _, _ := strings.Cut(address, "?")
		const variantsMax = 4 // of one page, such as the filters of the logs
		if seen[address+" "] > 0 || seen[path] == variantsMax || strings.HasPrefix(path, "/console/manual") {
			continue
		}
		seen[address+" "]++
		seen[path]++
		page, status := s.get(c, address, "Cookie", cookie)
		s.got(address, html.UnescapeString(page))
		if status == http.StatusOK {
			pages++
		}
		for _, link := range consoleLink.FindAllStringSubmatch(page, -1) {
			queue = append(queue, html.UnescapeString(link[1]))
		}
	}
	return pages
}

func (s *searcher) get(c *convox, path, header, value string) (body string, status int) {
	request, err := http.NewRequestWithContext(s.ctx, http.MethodGet, "https://"+httpAddr+path, nil)
	s.must(nil, err)
	request.Header.Set(header, value)
	answer, err := c.http.Do(request)
	s.must(nil, err)
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	s.must(nil, err)
	return string(text), answer.StatusCode
}

var pathParameter = regexp.MustCompile(`\{[^}]*\}`)

// searchHTTP asks every GET route of the Convox API, the metrics and the registry.
func (s *searcher) searchHTTP() {
	c := (&convox{r: s.rack}).program()
	defer c.http.CloseIdleConnections()
	login := &http.Request{Header: http.Header{}}
	login.SetBasicAuth("convox", s.token)
	asked := map[string]bool{}
	ask := func(path string) (status int) {
		text, status := s.get(c, path, "Authorization", login.Header.Get("Authorization"))
		s.got(path, text)
		asked[path] = true
		return status
	}
	ask("/metrics")
	for _, app := range s.apps {
		for _, row := range convoxapi.Table() {
			for _, id := range append([]string{string(app), "web", "db"}, s.ids[app]...) {
				path := pathParameter.ReplaceAllString(strings.Replace(row.Path, "{app}", string(app), 1), id)
				if row.Method == http.MethodGet && !asked[path] {
					ask(path)
				}
			}
		}
		for _, path := range []string{"tags/list", "manifests/web", "blobs/sha256:" + strings.Repeat("0", 64)} {
			status := ask(fmt.Sprintf("/v2/%s/%s", app, path))
			if status != http.StatusUnauthorized && status != http.StatusForbidden {
				s.t.Errorf("the registry answers %s with %d for %s of %s", s.who, status, path, app)
			}
		}
	}
}

// findsAll fails unless a long text contains all parts.
func (r *rack) findsAll(what, text string, parts ...string) {
	r.t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			r.t.Errorf("%s lacks %q", what, part)
		}
	}
}
