package filetree

import (
	"bytes"
	"errors"
	"io"
	"time"

	"slipway/api"
	"slipway/api/pb"
)

// StreamKind is the kind of the streams to agents that carry files. Their query is a Request.
const StreamKind = "files"

// Job is what the leader asks of an agent. In the conversations below, data end with a note.
type Job string

// The jobs.
const (
	// Backup: the leader sends the compressed list of the last backup, or no data. The agent sends a note and then data
	// for each pack, and last for the list.
	Backup Job = "backup"
	// Rescue is Backup for a stray of a process, as if it were Path in a volume.
	Rescue Job = "rescue"
	// Restore: the leader sends a stream. The agent writes the directory, compares it, makes it durable, and answers.
	Restore Job = "restore"
	// Prove is Restore into a directory that is removed afterwards.
	Prove Job = "prove"
	// Replace is Prove for Path and the directories above it. After another note, the agent puts it in the place of the
	// one in the directory, and answers again.
	Replace Job = "replace"
	// Send: the agent tells the size. After each note, it sends a stream with what has changed, and a summary.
	Send Job = "send"
	// Receive: the agent answers at once. It applies each stream of a Send, makes it durable, and answers.
	Receive Job = "receive"
	// Supersede: the agent records Successor beside the volumes, and answers.
	Supersede Job = "supersede"
)

// Request describes a job.
type Request struct {
	Job Job `json:"job"`
	// Directory is that of a service in a generation, below that of all volumes. Volumes are directories in it.
	Directory string   `json:"directory,omitempty"`
	Volumes   []string `json:"volumes,omitempty"`
	// Database means that the volumes are those of a resource, which must not be empty without a reason.
	Database bool `json:"database,omitempty"`
	// Image is that of the service. The agent pulls it before it fills a generation, or the pause would include that.
	Image api.Image `json:"image,omitzero"`
	// Size is the disk space that the files will take.
	Size api.Bytes `json:"size,omitempty"`
	// Packs are those that the vault has, with their sizes.
	Packs map[PackID]api.Bytes `json:"packs,omitempty"`
	Path  string               `json:"path,omitempty"`
	// Stray is where the process had what Rescue sends as Path. Its Directory is APP/PROCESS.
	Stray string `json:"stray,omitempty"`
	// Merge lets Replace add the files of a directory to those that are there.
	Merge bool `json:"merge,omitempty"`
	// Successor is the generation that has replaced the one in Directory.
	Successor api.Successor `json:"successor,omitzero"`
}

// Note is what one side says between data.
type Note struct {
	// Pack is the pack that follows.
	Pack PackID `json:"pack,omitempty"`
	// Last means that the pass of a move is the one in the pause.
	Last    bool     `json:"last,omitempty"`
	Summary *Summary `json:"summary,omitempty"`
}

// Summary describes a pass over volumes.
type Summary struct {
	// Files and Size are of all that is there. Sent is the length of the contents that were new.
	Files int64     `json:"files"`
	Size  api.Bytes `json:"size"`
	Sent  api.Bytes `json:"sent,omitempty"`
	// Packs are those that the list of a backup names. Frozen and Torn are as in api.VolumeBackup.
	Packs  []PackID      `json:"packs,omitempty"`
	Frozen time.Duration `json:"frozen,omitempty"`
	Torn   bool          `json:"torn,omitempty"`
}

// Space returns the disk space that files take at most, if they have a size together.
func Space(files int64, size api.Bytes) api.Bytes { return size + api.Bytes(files)*4*api.KiB }

// Frames is a stream between the leader and an agent.
type Frames interface {
	Send(f *pb.Frame) error
	Recv() (*pb.Frame, error)
}

// Conn carries data and notes in both directions. One goroutine uses it.
type Conn struct {
	frames Frames
	in     chan *pb.Frame
	closed chan struct{}
	ended  chan struct{} // closed when err is set
	err    error

	data []byte // received, and not read yet
	note []byte // follows data; nil if it has not arrived
}

// NewConn returns a Conn. It receives ahead, so that a sender learns at once that the other side has failed.
func NewConn(frames Frames) *Conn {
	c := &Conn{frames: frames, in: make(chan *pb.Frame, 1), closed: make(chan struct{}), ended: make(chan struct{})}
	go func() { // ends with the stream
		defer close(c.in)
		defer close(c.ended)
		c.err = c.receive()
	}()
	return c
}

// Close lets go of the stream, which its owner ends.
func (c *Conn) Close() { close(c.closed) }

func (c *Conn) receive() error {
	for {
		f, err := c.frames.Recv()
		if err != nil {
			return api.Errorf(api.CodeUnavailable, "the connection has ended: %v", pb.FromError(err))
		}
		if failure := f.GetFailure(); failure != nil {
			return &api.Error{Code: api.Code(failure.GetCode()), Message: failure.GetMessage()}
		}
		select {
		case c.in <- f:
		case <-c.closed:
			return io.ErrClosedPipe
		}
	}
}

func (c *Conn) send(f *pb.Frame) error {
	select {
	case <-c.ended:
		return c.err
	default:
	}
	if err := c.frames.Send(f); err != nil {
		return api.Errorf(api.CodeUnavailable, "the connection has ended: %v", pb.FromError(err))
	}
	return nil
}

// Write sends data.
func (c *Conn) Write(p []byte) (n int, err error) {
	for n < len(p) && err == nil {
		part := p[n:min(len(p), n+bufferSize)]
		if err = c.send(&pb.Frame{Kind: &pb.Frame_Stdout{Stdout: bytes.Clone(part)}}); err == nil {
			n += len(part)
		}
	}
	return n, err
}

// Say sends a note.
func (c *Conn) Say(n Note) error {
	return c.send(&pb.Frame{Kind: &pb.Frame_Answer{Answer: pb.Marshal(n)}})
}

// Read reads the data before the next note.
func (c *Conn) Read(p []byte) (int, error) {
	for len(c.data) == 0 {
		if c.note != nil {
			return 0, io.EOF
		}
		f, ok := <-c.in
		if !ok {
			return 0, c.err
		}
		c.data, c.note = f.GetStdout(), f.GetAnswer()
	}
	n := copy(p, c.data)
	c.data = c.data[n:]
	return n, nil
}

// Hear returns the next note, and skips the data before it.
func (c *Conn) Hear() (Note, error) {
	if _, err := io.Copy(io.Discard, c); err != nil {
		return Note{}, err
	}
	text := c.note
	c.note = nil
	return pb.Unmarshal[Note](text)
}

// HearSummary returns the next note, which must be a summary.
func (c *Conn) HearSummary() (Summary, error) {
	n, err := c.Hear()
	if err != nil {
		return Summary{}, err
	}
	if n.Summary == nil {
		return Summary{}, errors.New("the node has sent no summary")
	}
	return *n.Summary, nil
}

// Ask sends a note, and waits for the answer.
func (c *Conn) Ask(n Note) error {
	if err := c.Say(n); err != nil {
		return err
	}
	_, err := c.Hear()
	return err
}
