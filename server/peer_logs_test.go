package server

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"slipway/api"
	"slipway/api/pb"
)

// TestAnswers: frames arrive at once and in order, an error at the end, and a caller that leaves ends the answer.
func TestAnswers(t *testing.T) {
	ended := make(chan struct{}, 1)
	answer := func(ctx context.Context, open *pb.Open, to PeerStream) error {
		if err := to.Send(&pb.Frame{Kind: &pb.Frame_Answer{Answer: []byte(open.GetKind())}}); err != nil {
			return err
		}
		if open.GetKind() == "stay" {
			_, _ = to.Recv()
			ended <- struct{}{}
			return nil
		}
		return api.Errorf(api.CodeInvalid, "enough")
	}
	allowed := func(r *http.Request) error {
		if r.Header.Get("User-Agent") == "" {
			return errors.New("who are you?")
		}
		return nil
	}
	s := httptest.NewTLSServer(peerHandler(answer, allowed))
	defer s.Close()
	addr := strings.TrimPrefix(s.URL, "https://")
	stream, err := askPeer(t.Context(), s.Client(), addr, &pb.Open{Kind: "logs"})
	if err != nil {
		t.Fatal(err)
	}
	if f, err := stream.Recv(); string(f.GetAnswer()) != "logs" {
		t.Errorf("%v, %v", f, err)
	}
	if f, err := stream.Recv(); f.GetFailure().GetCode() != string(api.CodeInvalid) || f.GetFailure().GetMessage() != "enough" {
		t.Errorf("%v, %v", f, err)
	}
	if _, err := stream.Recv(); !errors.Is(err, io.EOF) {
		t.Error(err)
	}

	ctx, cancel := context.WithCancel(t.Context())
	if stream, err = askPeer(ctx, s.Client(), addr, &pb.Open{Kind: "stay"}); err != nil {
		t.Fatal(err)
	}
	if f, err := stream.Recv(); err != nil {
		t.Errorf("%v, %v", f, err)
	}
	cancel()
	<-ended
}
