package codec

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"reflect"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
)

// Kind describes a command in the log.
type Kind struct {
	Typ   reflect.Type
	Since uint32   // the format that added it
	Late  bool     // it has fields that were added later; see since.go
	flat  []string // see flat.go
}

// Schema is what one version of the program reads and writes. A command in the log is marked with the oldest format
// that can read it.
type Schema struct {
	Newest uint32
	Kinds  map[string]Kind
}

// Current is the schema of this program.
var Current = newSchema(state.FormatNewest, 1, []state.Command{
	state.CreateApp{}, state.DeleteApp{}, state.LockApp{}, state.CreateBuild{}, state.CreateRelease{},
	state.CreateDeployment{}, state.CancelDeployment{}, state.SetScale{}, state.RestartService{},
	state.CreateProcess{}, state.StopProcess{}, state.PutToken{}, state.DeleteToken{}, state.ConfigureRack{},
	state.UpdateNode{}, state.RemoveNode{}, state.RegisterNode{}, state.UpdateProcesses{},
	state.AckRoutes{}, state.ApplyPlan{},
	state.SetWant{}, state.UpdateDeployment{}, state.SetRoutes{}, state.SetReady{}, state.SetDesired{},
	state.PutPool{}, state.SetNodeStatus{}, state.StartBuild{}, state.EndBuild{}, state.Reap{},
	state.PutServer{}, state.RemoveServer{}, state.PutAuthority{}, state.RemoveAuthority{}, state.SwitchAuthority{},
	state.LeaveBehind{}, state.PutHolding{}, state.RaiseFormat{}, state.PutRegistry{}, state.RemoveRegistry{},
}, state.Later())

// newSchema returns a schema with commands of a format, and later ones.
func newSchema(newest, format uint32, commands []state.Command, later map[uint32][]state.Command) *Schema {
	d := &Schema{Newest: newest, Kinds: map[string]Kind{}}
	add := func(format uint32, commands []state.Command) {
		for _, c := range commands {
			t := reflect.TypeOf(c)
			d.Kinds[c.Type()] = Kind{Typ: t, Since: format, Late: HasLate(t), flat: flatStarts(t)}
		}
	}
	add(format, commands)
	for format, commands := range later {
		add(format, commands)
	}
	return d
}

// Encode writes entries as one Raft entry, in the newest format.
func Encode(entries []state.Entry) ([]byte, error) { return Current.Encode(entries) }

// Decode reads a Raft entry. Anything unknown is an error, and the replica must stop: otherwise it would diverge from
// the replicas that know it.
func Decode(b []byte) ([]state.Entry, error) { return Current.Decode(b) }

// Needs returns the oldest format that can read a command, and which part of the command requires it.
func (d *Schema) Needs(c state.Command) (format uint32, what string) {
	if _, ok := c.(state.ApplyPlan); ok {
		return planFormat, c.Type()
	}
	k := d.Kinds[c.Type()]
	format, what = k.Since, c.Type()
	if k.Late {
		if since, field := latest(reflect.ValueOf(c)); since > format {
			return since, what + "." + field
		}
	}
	return format, what
}

// Encode writes entries as one Raft entry, in the newest format.
func (d *Schema) Encode(entries []state.Entry) ([]byte, error) { return d.EncodeFor(d.Newest, entries) }

// EncodeFor writes entries as one Raft entry for a rack with some format. Each is marked with the format that it needs.
func (d *Schema) EncodeFor(rack uint32, entries []state.Entry) (batch []byte, err error) {
	for i := range entries {
		e := &entries[i]
		format, _ := d.Needs(e.Command)
		if _, ok := e.Command.(state.UpdateProcesses); ok && rack >= reportFormat {
			format = max(format, reportFormat)
		}
		body, err := encodeBody(e.Command, format)
		if err == nil {
			batch, err = appendEnvelope(batch, e, format, body)
		}
		if err != nil {
			return nil, fmt.Errorf("encode command %s: %w", e.Command.Type(), err)
		}
	}
	return batch, nil
}

// Decode reads a Raft entry. If a newer version wrote it, the error says so.
func (d *Schema) Decode(b []byte) ([]state.Entry, error) {
	entries, bodies := make([]state.Entry, 0, countEnvelopes(b)), newBodies()
	for actor := ""; len(b) > 0; {
		c, rest, err := nextEnvelope(b)
		if err != nil {
			return nil, err
		}
		command, err := d.decodeBody(bodies, c.kind, c.version, c.body)
		if err != nil {
			return nil, err
		}
		if actor != string(c.actor) {
			actor = string(c.actor)
		}
		b, entries = rest, append(entries, state.Entry{
			Request: api.RequestID(c.request), At: time.Unix(0, c.at).UTC(), Actor: actor,
			Reason: string(c.reason), Command: command,
		})
	}
	return entries, nil
}

// Newer returns the error for a replica that must stop, because the log needs a newer version.
func Newer(what string) error {
	return api.Errorf(api.CodeConflict,
		"the log was written by a newer version of slipway: %s; install the version that the other servers have", what)
}

// encodeBody writes a command in a format.
func encodeBody(c state.Command, format uint32) ([]byte, error) {
	switch c := c.(type) {
	case state.ApplyPlan:
		return encodePlan(c)
	case state.UpdateProcesses:
		if format >= reportFormat {
			return encodeReports(c)
		}
	}
	return json.Marshal(c)
}

// decodeBody reads a command.
func (d *Schema) decodeBody(from *bodies, name []byte, format uint32, body []byte) (state.Command, error) {
	k, ok := d.Kinds[string(name)]
	if !ok || format > d.Newest {
		return nil, Newer(fmt.Sprintf("command %q needs format %d, this program reads up to %d", name, format, d.Newest))
	}
	var c state.Command
	var err error
	switch {
	case k.Typ == reflect.TypeFor[state.ApplyPlan]() && format >= planFormat:
		c, err = decodePlan(body)
	case k.Typ == reflect.TypeFor[state.UpdateProcesses]() && format >= reportFormat:
		c, err = decodeReports(body, from)
	default:
		v := reflect.New(k.Typ)
		if k.flat == nil || !readFlat(body, k.flat, v.Elem()) {
			v.Elem().SetZero()
			err = from.next(body, v.Interface())
		}
		c = v.Elem().Interface().(state.Command)
	}
	if err != nil {
		return nil, fmt.Errorf("decode command %s: %w", name, err)
	}
	return c, nil
}

// unmarshalWhole reads JSON. An unknown field is an error, because nothing may be left out.
func unmarshalWhole(b []byte, v any) error { return newBodies().next(b, v) }

// bodies reads the JSON of one command after the other. With a decoder for each, its buffer took a third of the time.
type bodies struct {
	rest  []byte // of the current one
	total int64  // length of all
	dec   *json.Decoder
}

func newBodies() *bodies {
	b := &bodies{}
	b.dec = json.NewDecoder(b)
	b.dec.DisallowUnknownFields()
	return b
}

// Read implements io.Reader.
func (b *bodies) Read(p []byte) (int, error) {
	n := copy(p, b.rest)
	b.rest = b.rest[n:]
	if n == 0 {
		return 0, io.EOF
	}
	return n, nil
}

// next reads the next one. After an error, it can read no others.
func (b *bodies) next(body []byte, v any) error {
	b.rest, b.total = body, b.total+int64(len(body))
	err := b.dec.Decode(v)
	if err == nil && b.dec.InputOffset() != b.total {
		err = errors.New("something follows its end")
	}
	return err
}
