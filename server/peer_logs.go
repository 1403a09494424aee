package server

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"google.golang.org/protobuf/encoding/protodelim"
	"google.golang.org/protobuf/proto"

	"slipway/api"
	"slipway/api/pb"
	"slipway/internal/history"
)

const (
	// peerLogsPath is where servers answer, and peerMetricsPath where they answer about metrics.
	peerLogsPath, peerMetricsPath = "/lines", "/lines/metrics"
	// peerQuestionMax limits a question, in bytes.
	peerQuestionMax = 1 << 20
)

// PeerStream carries the frames of an answer.
type PeerStream = interface {
	Send(f *pb.Frame) error
	Recv() (*pb.Frame, error)
}

// PeerAnswer answers a question until it is complete or ctx ends.
type PeerAnswer = func(ctx context.Context, open *pb.Open, to PeerStream) error

// answerMetrics answers questions about the metrics of a server.
func answerMetrics(h *history.Store) PeerAnswer {
	return func(_ context.Context, open *pb.Open, to PeerStream) error {
		err := h.Answer(open.GetQuery(), func(part []byte) error {
			return to.Send(&pb.Frame{Kind: &pb.Frame_Answer{Answer: part}})
		})
		if err != nil {
			return err
		}
		return to.Send(&pb.Frame{Kind: &pb.Frame_Exit{Exit: &pb.Exit{}}})
	}
}

// askServer asks another server a question that has one answer.
func askServer[A any](ctx context.Context, client *http.Client, to *api.Server, open *pb.Open) (answer A, err error) {
	stream, err := askPeer(ctx, client, to.Registry, open)
	if err != nil {
		return answer, err
	}
	f, err := stream.Recv()
	if err != nil {
		return answer, err
	}
	_, _ = stream.Recv() // reading the end lets the connection be used again
	if f.GetFailure() != nil {
		return answer, f.GetFailure().Err()
	}
	return pb.Unmarshal[A](f.GetAnswer())
}

// peerHandler answers the servers that allowed lets in. Without an answer, it says that there are no lines.
func peerHandler(answer PeerAnswer, allowed func(*http.Request) error) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := allowed(r); err != nil {
			http.Error(w, err.Error(), http.StatusForbidden)
			return
		}
		open := &pb.Open{}
		body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, peerQuestionMax))
		if err == nil {
			err = proto.Unmarshal(body, open)
		}
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		if answer == nil {
			return
		}
		to := &peerSender{r.Context(), w, http.NewResponseController(w)}
		if err := answer(r.Context(), open, to); err != nil && r.Context().Err() == nil {
			_ = to.Send(&pb.Frame{Kind: &pb.Frame_Failure{Failure: pb.FailureOf(err)}})
		}
	})
}

// peerSender sends frames as the body of a response, each with its length in front.
type peerSender struct {
	ctx     context.Context //nolint:containedctx // that of the request
	to      io.Writer
	flusher *http.ResponseController
}

// Send sends a frame at once.
func (s *peerSender) Send(f *pb.Frame) error {
	if _, err := protodelim.MarshalTo(s.to, f); err != nil {
		return err
	}
	return s.flusher.Flush()
}

// Recv returns when the caller is gone: it sends nothing more.
func (s *peerSender) Recv() (*pb.Frame, error) {
	<-s.ctx.Done()
	return nil, io.EOF
}

// askPeer asks the server at an address. The stream ends with ctx.
func askPeer(ctx context.Context, client *http.Client, addr string, open *pb.Open) (PeerStream, error) {
	body, err := proto.Marshal(open)
	if err != nil {
		return nil, err
	}
	path := peerLogsPath
	switch open.GetKind() {
	case "metrics":
		path = peerMetricsPath
	case peerDiskKind:
		path = peerDiskPath
	case peerFilesKind:
		path = peerFilesPath
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, "https://"+addr+path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	// Asking twice does no harm. This lets net/http retry if the server has just closed an idle connection.
	r.Header["Idempotency-Key"] = nil
	answer, err := client.Do(r)
	if err != nil {
		return nil, api.Errorf(api.CodeUnavailable, "the server does not answer: %w", err)
	}
	if answer.StatusCode != http.StatusOK {
		defer answer.Body.Close()
		text, _ := io.ReadAll(io.LimitReader(answer.Body, 1<<10))
		return nil, api.Errorf(api.CodeUnavailable, "the server answers %s: %s", answer.Status,
			strings.TrimSpace(string(text)))
	}
	return &peerReceiver{body: answer.Body, in: bufio.NewReader(answer.Body)}, nil
}

// peerReceiver receives what a sender sends.
type peerReceiver struct {
	body io.Closer
	in   *bufio.Reader
}

// Send fails: a question is complete from the start.
func (*peerReceiver) Send(*pb.Frame) error { return errors.ErrUnsupported }

// Recv returns the next frame, or io.EOF after the last.
func (r *peerReceiver) Recv() (*pb.Frame, error) {
	f := &pb.Frame{}
	err := protodelim.UnmarshalOptions{MaxSize: -1}.UnmarshalFrom(r.in, f)
	if err == nil {
		return f, nil
	}
	_ = r.body.Close()
	if errors.Is(err, io.EOF) {
		return nil, io.EOF
	}
	return nil, fmt.Errorf("the answer broke: %w", err)
}
