package control

import (
	"context"
	"errors"
	"io"

	"slipway/api"
	"slipway/api/pb"
	"slipway/internal/engines"
	"slipway/raftstore/state"
)

// importSession receives a dump, and answers with the operation that imports it. The client waits for the ready frame
// before it sends the dump, so that a refusal does not have to wait for the upload.
func (s *Server) importSession(stream sessionStream, open *pb.Open) error {
	options, err := pb.Unmarshal[api.ImportOptions](open.Query)
	if err != nil {
		return api.Errorf(api.CodeInvalid, "the options of the import cannot be read: %w", err)
	}
	v, a, err := s.readApp(stream.Context(), open.App)
	if err != nil {
		return err
	}
	record, err := importTarget(v, api.ServiceKey{App: a.Name, Service: api.ServiceName(open.Service)})
	if err != nil {
		return err
	}
	op, err := s.importDump(stream, record, options)
	if err != nil {
		return err
	}
	return stream.Send(&pb.Frame{Kind: &pb.Frame_Answer{Answer: pb.Marshal(op)}})
}

// importTarget returns the record of a database that the rack can import a dump into.
func importTarget(v *state.View, k api.ServiceKey) (*api.VolumeRecord, error) {
	for _, record := range v.RecordedVolumes(k) {
		if engines.Of(record.Resource).Dump.Can() {
			return record, nil
		}
	}
	return nil, api.Errorf(api.CodeConflict, "%s is not a database that has started; see: slipway resources -a %s",
		k.Service.Resource(), k.App)
}

// importDump receives the whole input of a session. It loads a dump that adds at once, and returns an operation that is
// done and has no ID. For a dump that replaces the data, it starts an operation.
func (s *Server) importDump(
	stream sessionStream, record *api.VolumeRecord, options api.ImportOptions,
) (op api.Operation, err error) {
	if err := s.cfg.Store.View().NoImport(record, options.Replace); err != nil { // before a long upload
		return op, err
	}
	if err := stream.Send(&pb.Frame{Kind: &pb.Frame_Ready{Ready: true}}); err != nil {
		return op, err
	}
	ctx, dump := stream.Context(), &sessionInput{stream: stream}
	if options.Replace {
		return s.beginReplacing(ctx, record, dump)
	}
	req := s.request(ctx, "")
	s.noteSession(ctx, s.cfg.Store.View(),
		state.NoteSession{App: record.App, Object: record.Name(), What: "import into " + record.Name()}, true)
	op = api.Operation{Kind: api.OpImport, App: record.App, Object: record.Name(), Status: api.OperationDone}
	op.Undo, err = s.cfg.Backups.Add(ctx, record, req.actor, dump)
	return op, err
}

// beginReplacing starts the operation that replaces the data of a database, when the whole dump has arrived.
func (s *Server) beginReplacing(ctx context.Context, record *api.VolumeRecord, dump io.Reader) (api.Operation, error) {
	req := s.request(ctx, "")
	cmd := state.BeginImport{Key: record.Key(), Replace: true, Suffix: req.ids.Suffix()}
	id := api.OperationOf(cmd.Suffix)
	err := s.cfg.Backups.Import(ctx, record.App, id, dump, func(size api.Bytes) error {
		if _, same := s.cfg.Store.View().Volume(record.App, record.ID); !same {
			return api.Errorf(api.CodeConflict, "%s of app %s was deleted or renamed during the upload; nothing was imported",
				record.Name(), record.App)
		}
		cmd.Size = size
		_, err := s.propose(ctx, req, "import", cmd)
		return err
	})
	if err != nil {
		return api.Operation{}, err
	}
	return s.findOperation(ctx, s.cfg.Store.View(), record.App, id)
}

// sessionInput reads the standard input of a session. It returns io.EOF only if the client has marked the end, so an
// interrupted upload never looks complete.
type sessionInput struct {
	stream sessionStream
	rest   []byte
	closed bool
}

// Read implements io.Reader.
func (in *sessionInput) Read(p []byte) (int, error) {
	for len(in.rest) == 0 {
		if in.closed {
			return 0, io.EOF
		}
		f, err := in.stream.Recv()
		if errors.Is(err, io.EOF) {
			return 0, api.Errorf(api.CodeInvalid, "the upload was cut off")
		}
		if err != nil {
			return 0, err
		}
		in.rest, in.closed = f.GetStdin(), f.GetStdinClose()
	}
	n := copy(p, in.rest)
	in.rest = in.rest[n:]
	return n, nil
}
