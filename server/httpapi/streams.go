package httpapi

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"slipway/api"
	"slipway/api/pb"
	"slipway/server/calls"
	"slipway/server/panics"
)

const (
	linesType, fileType = "application/x-ndjson", "application/octet-stream"
	// headWait is how long the status of a stream waits for its first line, or for its refusal.
	headWait  = time.Second
	chunkSize = 256 << 10
)

// chunk is a part of a file.
type chunk interface{ GetData() []byte }

func isDownload(c *calls.Call) bool {
	_, is := newMessage(c.Answer).(chunk)
	return is
}

// received is the next message of a stream, or its end.
type received struct {
	message proto.Message
	err     error
}

// stream answers with a line for each message, or with a file.
func (x *exchange) stream(ctx context.Context, request proto.Message) error {
	s, err := x.conn.NewStream(ctx, &grpc.StreamDesc{ServerStreams: true, ClientStreams: true}, x.Path())
	if err != nil {
		return err
	}
	// After a failure of these, RecvMsg has the reason. A session takes the end of its input for that of its client.
	_ = s.SendMsg(request)
	if !x.Method().IsStreamingClient() {
		_ = s.CloseSend()
	}
	messages, head := x.receive(ctx, s), time.After(headWait)
	x.w.Header().Set("Content-Type", linesType)
	if isDownload(x.Call) {
		x.w.Header().Set("Content-Type", fileType)
		head = nil
	}
	heartbeat := time.Tick(x.options.heartbeat) // nil without the option
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-head:
			x.begun = true
		case <-heartbeat:
			x.begun = true
			_, _ = io.WriteString(x.w, "\n") // if the client has left, the context ends
		case got := <-messages:
			if ended, err := x.pass(got); ended {
				return err
			}
		}
		_ = http.NewResponseController(x.w).Flush() // if the client has left, the context ends
	}
}

func (x *exchange) receive(ctx context.Context, s grpc.ClientStream) <-chan received {
	messages := make(chan received)
	go func() {
		for got := (received{}); got.err == nil; {
			got.message = newMessage(x.Answer)
			got.err = panics.Catch(ctx, func() error { return s.RecvMsg(got.message) })
			select {
			case messages <- got:
			case <-ctx.Done():
				return
			}
		}
	}()
	return messages
}

// pass writes one message of a stream.
func (x *exchange) pass(got received) (ended bool, err error) {
	frame, framed := got.message.(*pb.Frame)
	part, ofFile := got.message.(chunk)
	switch {
	case errors.Is(got.err, io.EOF) && framed:
		return true, api.Errorf(api.CodeUnavailable, "the rack ended the stream before its end")
	case errors.Is(got.err, io.EOF):
		return true, nil
	case got.err != nil:
		return true, got.err
	case frame.GetFailure() != nil:
		return true, frame.GetFailure().Err()
	case ofFile:
		x.begun = true
		_, err = x.w.Write(part.GetData())
		return err != nil, err
	}
	x.write(map[string]any{"result": encodeAnswer(got.message)})
	return frame.GetExit() != nil || frame.GetAnswer() != nil, nil
}

// upload sends the body of the request as a file. The other fields are in its address.
func (x *exchange) upload(ctx context.Context, query url.Values) error {
	if err := calls.CheckArchiveSize(api.Bytes(x.r.ContentLength)); err != nil && x.Call == calls.StartDeploy.Call {
		return err
	}
	first := newMessage(x.Request)
	if err := cmp.Or(decodeQuery(query, first.ProtoReflect()), x.identify(first)); err != nil {
		return err
	}
	s, err := x.conn.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true}, x.Path())
	if err != nil {
		return err
	}
	if s.SendMsg(first) == nil { // after a failure, RecvMsg has the reason
		_, err := io.CopyBuffer(chunkWriter{x.Call, s}, x.r.Body, make([]byte, chunkSize))
		if err != nil && !errors.Is(err, errRefused) {
			return api.Errorf(api.CodeInvalid, "read the file: %w; nothing of it is kept", err)
		}
	}
	answer := newMessage(x.Answer)
	if err := cmp.Or(s.CloseSend(), s.RecvMsg(answer)); err != nil {
		return err
	}
	x.write(encodeAnswer(answer))
	return nil
}

// errRefused means that the rack takes no more of an upload. Its answer says why.
var errRefused = errors.New("the upload has ended")

// chunkWriter sends each write as a message of an upload.
type chunkWriter struct {
	call   *calls.Call
	stream grpc.ClientStream
}

// Write implements io.Writer.
func (w chunkWriter) Write(data []byte) (int, error) {
	m := newMessage(w.call.Request).ProtoReflect()
	m.Set(m.Descriptor().Fields().ByName("chunk"), protoreflect.ValueOfBytes(data))
	if w.stream.SendMsg(m.Interface()) != nil {
		return 0, errRefused
	}
	return len(data), nil
}
