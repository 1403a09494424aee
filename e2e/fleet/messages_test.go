package fleet

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"slipway/api"
	"slipway/api/machine"
	"slipway/api/pb"
	"slipway/e2e/need"
)

// messengerEnv names the directory with the certificate of a messenger that runs in a process of its own.
const messengerEnv = "SLIPWAY_FLEET_MESSENGER"

// messagesAlone measures how long it takes to send copies assignments to each of many agents and to store their reports,
// by a program that does nothing else. So it is what gRPC, TLS, JSON and the agents themselves take.
func messagesAlone(t *testing.T, nodes, copies int) time.Duration {
	t.Helper()
	r := start(t, benchLimit)
	cmd := exec.Command(os.Args[0], "-test.run", "^TestMessenger$", "-test.timeout", "10m")
	cmd.Env = append(os.Environ(), messengerEnv+"="+filepath.Join(r.Servers()[0].Data, "machine"))
	cmd.Stderr = os.Stderr
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		in.Close() // the process ends
		if err := cmd.Wait(); err != nil {
			t.Errorf("the messenger: %v", err)
		}
	}()
	lines := bufio.NewReader(out)
	said, err := lines.ReadString('\n')
	addr := strings.TrimSpace(said)
	if _, wrong := netip.ParseAddrPort(addr); err != nil || wrong != nil {
		rest, _ := io.ReadAll(lines)
		t.Fatalf("the messenger says %s%s, %v", said, rest, err)
	}
	f := r.fleet(Config{Nodes: nodes, Capacity: roomy, Servers: []string{addr}})
	defer f.Close()
	began := time.Now()
	if _, err := fmt.Fprintln(in, copies); err != nil {
		t.Fatal(err)
	}
	r.await(f, "reports stored", f.Reported, nodes*copies)
	took := time.Since(began)
	t.Logf("%d assignments and reports alone take %s", nodes*copies, took)
	return took
}

// messenger speaks with agents like the servers of a rack.
type messenger struct {
	pb.UnimplementedAgentsServer
	told    chan struct{} // closed when copies is set
	copies  int           // for each agent
	example []byte        // an assignment
	reports chan report
}

// report is what an agent reports, and waits for.
type report struct {
	text   []byte
	stored chan struct{}
}

// placeholder is the process ID in the example.
const placeholder = "PROCESS-ID"

func newMessenger() *messenger {
	m := &messenger{told: make(chan struct{}), reports: make(chan report, 4096)}
	health := api.Health{Path: "/", Grace: 5 * time.Second, Interval: 5 * time.Second, Timeout: 4 * time.Second}
	m.example = pb.Marshal(api.Assignment{
		Process: placeholder, App: "app0", Service: "s0", Kind: api.KindService, Release: "RTLIBEKVMAV", Desired: api.DesiredRun, Slot: 1,
		Image: api.Image{Repository: "app0", Digest: nothing()}, Ask: api.Amount{CPU: 50, Memory: 64 * api.MiB},
		Env: map[string]string{"PROCESS": placeholder, "APP": "app0", "BUILD": "BJAJJOAKJZJ", "BUILD_DESCRIPTION": "", "BUILD_GIT_SHA": "",
			"RACK": "main", "RELEASE": "RTLIBEKVMAV", "SERVICE": "s0"},
		Spec: api.ServiceSpec{Name: "s0", Health: health, Drain: 30 * time.Second, Grace: 30 * time.Second, Minimum: 50, Maximum: 200,
			Scale: api.Scale{Count: 1000, Ask: api.Amount{CPU: 50, Memory: 64 * api.MiB}}},
	})
	return m
}

// Register implements pb.AgentsServer.
func (m *messenger) Register(ctx context.Context, _ *pb.RegisterRequest) (*pb.RegisterReply, error) {
	return &pb.RegisterReply{HeartbeatMs: 1000}, ctx.Err()
}

// Attach implements pb.AgentsServer.
func (m *messenger) Attach(stream grpc.BidiStreamingServer[pb.AgentMessage, pb.ServerMessage]) error {
	hello, err := stream.Recv()
	if err != nil {
		return err
	}
	stored := make(chan uint64, 1)
	go func() {
		<-m.told
		set := &pb.AssignmentSet{Version: 1}
		for i := range m.copies {
			set.Assignment = append(set.Assignment, bytes.ReplaceAll(m.example, []byte(placeholder), fmt.Appendf(nil, "p%s-%d", hello.GetNode(), i)))
		}
		err := stream.Send(&pb.ServerMessage{Kind: &pb.ServerMessage_Assignments{Assignments: set}})
		for err == nil {
			select {
			case seq := <-stored:
				err = stream.Send(&pb.ServerMessage{Kind: &pb.ServerMessage_Acknowledged{Acknowledged: seq}})
			case <-stream.Context().Done():
				return
			}
		}
	}()
	for {
		said, err := stream.Recv()
		if err != nil {
			return err
		}
		if s := said.GetStatuses(); s != nil {
			r := report{stored: make(chan struct{})}
			for id, status := range s.Process {
				r.text = append(append(r.text, id...), status...)
			}
			m.reports <- r
			<-r.stored
			stored <- s.Seq
		}
	}
}

// store writes reports to files until done is closed. Those that wait share a write.
func (m *messenger) store(files []*os.File, done <-chan struct{}) error {
	for {
		var all []report
		select {
		case r := <-m.reports:
			all = append(all, r)
		case <-done:
			return nil
		}
		for len(m.reports) > 0 {
			all = append(all, <-m.reports)
		}
		var text []byte
		for _, r := range all {
			text = append(text, r.text...)
		}
		for _, f := range files {
			if _, err := f.Write(text); err != nil {
				return err
			}
			if err := syscall.Fdatasync(int(f.Fd())); err != nil {
				return err
			}
		}
		for _, r := range all {
			close(r.stored)
		}
	}
}

// TestMessenger is the process with the messenger.
func TestMessenger(t *testing.T) {
	dir := need.Parent(t, messengerEnv)
	self, err := machine.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	var files []*os.File
	for i := range 3 {
		f, err := os.Create(filepath.Join(t.TempDir(), fmt.Sprint("reports", i)))
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		files = append(files, f)
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	m, s, done := newMessenger(), grpc.NewServer(grpc.Creds(credentials.NewTLS(self.Server()))), make(chan struct{})
	pb.RegisterAgentsServer(s, m)
	go func() {
		defer s.Stop()
		defer close(done)
		if _, err := fmt.Scan(&m.copies); err == nil {
			close(m.told)
		}
		_, _ = io.Copy(io.Discard, os.Stdin) // until the benchmark ends
	}()
	go func() {
		if err := m.store(files, done); err != nil {
			t.Error(err)
			s.Stop()
		}
	}()
	fmt.Println(l.Addr())
	if err := s.Serve(l); err != nil {
		t.Fatal(err)
	}
}
