package client_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"net"
	"os"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/test/bufconn"

	"slipway/api"
	"slipway/api/client"
	"slipway/api/pb"
)

// Connect to a rack and list its apps. This needs the address of the rack, the certificate of its CA, and a
// token.
func Example() {
	ca, err := os.ReadFile("ca.crt")
	if err != nil {
		ca = nil // the CAs that the system trusts are then used
	}
	rack, err := client.Dial(context.Background(), client.Context{
		Addr: "rack.example.com:7420", CA: string(ca), Token: os.Getenv("SLIPWAY_TOKEN"), Dial: exampleNetwork,
	})
	if err != nil {
		log.Fatal(err)
	}
	defer rack.Close()

	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	apps, err := rack.Apps(ctx)
	if err != nil {
		fmt.Println(api.CodeOf(err)) // no rack answers at this address
	}
	for _, app := range apps {
		fmt.Println(app.Name, app.Status)
	}
	// Output: unavailable
}

// List the apps that the token may see.
func ExampleClient_Apps() {
	rack, end := exampleRack()
	defer end()
	apps, err := rack.Apps(context.Background())
	if err != nil {
		log.Fatal(err)
	}
	for _, app := range apps {
		fmt.Println(app.Name, app.Status, app.Release)
	}
	// Output: shop running RAAAAAAAAAA
}

// Change a variable, unless somebody has changed the environment since it was read.
func ExampleClient_SetEnv() {
	rack, end := exampleRack()
	defer end()
	ctx := context.Background()
	env, release, err := rack.Env(ctx, "shop", "")
	if err != nil {
		log.Fatal(err)
	}
	r, err := rack.SetEnv(ctx, "shop", client.EnvChange{
		Set: map[string]string{"GREETING": env["GREETING"] + ", world"}, IfRelease: string(release),
	})
	if api.CodeOf(err) == api.CodeConflict {
		fmt.Println("somebody was faster") // read the environment again and repeat the change
		return
	}
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(r.ID, r.Description)
	// Output: RBBBBBBBBBB env change:GREETING
}

// Follow a deployment to its end. It succeeds with a receipt, or has the cause of its failure.
func ExampleClient_WatchDeployment() {
	rack, end := exampleRack()
	defer end()
	ctx := context.Background()
	d, err := rack.Promote(ctx, "shop", "v2")
	if err != nil {
		log.Fatal(err)
	}
	err = rack.WatchDeployment(ctx, "shop", string(d.ID), func(u api.DeploymentUpdate) error {
		d = u.Deployment
		for _, s := range u.Services {
			fmt.Printf("%s: %d of %d ready\n", s.Name, s.Ready, s.Count)
		}
		return nil
	})
	if err != nil {
		log.Fatal(err) // the connection failed, not the deployment
	}
	if d.Status != api.DeploySucceeded {
		log.Fatalf("%s: %s", d.Status, d.Cause)
	}
	fmt.Println(d.Status, d.Receipt.Verified)
	// Output:
	// web: 1 of 2 ready
	// web: 2 of 2 ready
	// succeeded true
}

// Run a command in a new process, and get its output and its exit code.
func ExampleClient_Run() {
	rack, end := exampleRack()
	defer end()
	ctx := context.Background()
	p, err := rack.Run(ctx, "shop", client.Run{Service: "web", Command: []string{"bin/migrate"}, Timeout: 10 * time.Minute})
	if err != nil {
		log.Fatal(err)
	}
	code, err := rack.Attach(ctx, "shop", p.ID, client.Streams{Out: os.Stdout, Err: os.Stderr})
	if err != nil {
		log.Fatal(err) // the session broke, so the exit code is unknown
	}
	fmt.Println("exit code", code)
	// Output:
	// 3 tables changed
	// exit code 0
}

// Errors have a code for programs and a sentence for people.
func ExampleClient_App() {
	rack, end := exampleRack()
	defer end()
	_, err := rack.App(context.Background(), "shp")
	if api.CodeOf(err) == api.CodeNotFound {
		fmt.Println(err)
	}
	// Output: app "shp" not found; did you mean "shop"?
}

// exampleNetwork is a dialer that reaches no host.
func exampleNetwork(context.Context, string) (net.Conn, error) { return nil, errors.New("no route") }

// exampleRack starts a fake rack with fixed answers, and returns a client of it.
func exampleRack() (rack *client.Client, end func()) {
	l := bufconn.Listen(1 << 16)
	server := grpc.NewServer()
	pb.RegisterControlServer(server, answers{})
	ended := make(chan error, 1)
	go func() { ended <- server.Serve(l) }()
	conn, err := grpc.NewClient("passthrough:///rack", grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return l.DialContext(ctx) }))
	if err != nil {
		log.Fatal(err)
	}
	return client.New(conn), func() {
		_ = conn.Close() // all calls have ended, so an error does not matter
		server.Stop()
		<-ended
	}
}

// answers is the server of a rack with the app shop. It always gives the same answers.
type answers struct{ pb.UnimplementedControlServer }

// ListApps implements pb.ControlServer.
func (answers) ListApps(context.Context, *pb.ListAppsRequest) (*pb.Documents, error) {
	return &pb.Documents{Json: [][]byte{pb.Marshal(api.AppInfo{Name: "shop", Status: "running", Release: "RAAAAAAAAAA"})}}, nil
}

// GetApp implements pb.ControlServer.
func (answers) GetApp(_ context.Context, r *pb.AppRequest) (*pb.Document, error) {
	return nil, pb.Error(api.NotFound("app", r.GetApp(), []string{"shop"}))
}

// GetEnv implements pb.ControlServer.
func (answers) GetEnv(context.Context, *pb.ObjectRequest) (*pb.EnvReply, error) {
	return &pb.EnvReply{Env: map[string]string{"GREETING": "hello"}, Release: "RAAAAAAAAAA"}, nil
}

// SetEnv implements pb.ControlServer.
func (answers) SetEnv(_ context.Context, r *pb.SetEnvRequest) (*pb.Document, error) {
	if r.GetIfRelease() != "RAAAAAAAAAA" || r.GetSet()["GREETING"] != "hello, world" {
		return nil, pb.Error(api.Errorf(api.CodeConflict, "the newest release is RAAAAAAAAAA"))
	}
	return &pb.Document{Json: pb.Marshal(api.ReleaseInfo{ID: "RBBBBBBBBBB", Number: 2, Description: "env change:GREETING"})}, nil
}

// Promote implements pb.ControlServer.
func (answers) Promote(context.Context, *pb.ObjectRequest) (*pb.Document, error) {
	return &pb.Document{Json: pb.Marshal(api.Deployment{ID: "DAAAAAAAAAA", App: "shop", Status: api.DeployRunning})}, nil
}

// WatchDeployment implements pb.ControlServer.
func (answers) WatchDeployment(_ *pb.ObjectRequest, out grpc.ServerStreamingServer[pb.Document]) error {
	for ready := 1; ready <= 2; ready++ {
		u := api.DeploymentUpdate{
			Deployment: api.Deployment{ID: "DAAAAAAAAAA", App: "shop", Status: api.DeployRunning},
			Services:   []api.ServiceInfo{{Name: "web", Count: 2, Ready: ready}},
		}
		if ready == 2 {
			u.Deployment.Status, u.Deployment.Receipt = api.DeploySucceeded, &api.Receipt{Verified: true}
		}
		if err := out.Send(&pb.Document{Json: pb.Marshal(u)}); err != nil {
			return err
		}
	}
	return nil
}

// Run implements pb.ControlServer.
func (answers) Run(_ context.Context, r *pb.RunRequest) (*pb.Document, error) {
	return &pb.Document{Json: pb.Marshal(api.ProcessInfo{ID: "paaaaaaaaaa", Service: "web", Command: strings.Join(r.GetCommand(), " ")})}, nil
}

// Session implements pb.ControlServer.
func (answers) Session(s grpc.BidiStreamingServer[pb.Frame, pb.Frame]) error {
	if _, err := s.Recv(); err != nil {
		return err
	}
	if err := s.Send(&pb.Frame{Kind: &pb.Frame_Stdout{Stdout: []byte("3 tables changed\n")}}); err != nil {
		return err
	}
	return s.Send(&pb.Frame{Kind: &pb.Frame_Exit{Exit: &pb.Exit{}}})
}
