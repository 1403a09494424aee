package backups

import (
	"context"
	"maps"
	"testing"

	"slipway/api"
	"slipway/api/pb"
	"slipway/manifest"
	"slipway/raftstore/state"
	"slipway/server/data/helper"
	"slipway/server/term"
)

// fixedStore has one view.
type fixedStore struct {
	term.Store
	view *state.View
}

func (s fixedStore) View() *state.View { return s.view }

// printing is an agent whose commands print these texts, one each.
type printing struct{ texts []string }

func (p *printing) OpenStream(context.Context, api.NodeID, *pb.Open) (helper.Stream, error) {
	text := p.texts[0]
	p.texts = p.texts[1:]
	return &printed{[]*pb.Frame{{Kind: &pb.Frame_Stdout{Stdout: []byte(text)}}, {Kind: &pb.Frame_Exit{Exit: &pb.Exit{}}}}}, nil
}

type printed struct{ frames []*pb.Frame }

func (*printed) Send(*pb.Frame) error { return nil }

func (p *printed) Recv() (*pb.Frame, error) {
	f := p.frames[0]
	p.frames = p.frames[1:]
	return f, nil
}

// TestOlderServersCanReadABackup: until the format keeps them out, a backup has the dump and the counts that they expect.
func TestOlderServersCanReadABackup(t *testing.T) {
	tools := manifest.ToolsOf("postgres")
	for format, want := range map[uint32]struct {
		script string
		counts rows
	}{state.FormatReports: {tools.Export, rows{"public.a": 1}}, state.FormatVolumes: {tools.Backup, rows{}}} {
		s := state.New()
		if res := s.Apply(1, state.Entry{Command: state.RaiseFormat{To: format}}); res.Err != nil {
			t.Fatal(res.Err)
		}
		r := New(Config{Store: fixedStore{view: s.View()}, Agents: &printing{[]string{"public.a|1\nbusy|2\n", "public.a|1\nbusy|3\n"}}})
		b := api.Backup{Type: "postgres", Status: api.BackupProved}
		script, count, err := r.method(t.Context(), &api.Process{}, &b)
		if err != nil {
			t.Fatal(err)
		}
		if b.Partial() != (script == tools.Export) {
			t.Errorf("format %d: the backup is called partial: %t", format, b.Partial())
		}
		if counts, err := count(); err != nil || script != want.script || !maps.Equal(counts, want.counts) {
			t.Errorf("format %d: counts %v, %v; the right script: %t", format, counts, err, script == want.script)
		}
	}
}
