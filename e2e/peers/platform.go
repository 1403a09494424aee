package peers

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"testing"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"slipway/cmd/slipwayd/images"
	"slipway/e2e/hosts"
)

// Platform runs containers of one image, with a server on one machine and a node on another. It is driven through its
// API, so the start of a CLI does not count. Its methods return when the server has accepted the request.
type Platform interface {
	// Name returns its name and version, and those of its engine.
	Name() string
	Machines() (server, node *hosts.Host)
	// Create creates a service without copies.
	Create(s Service)
	Scale(s Service, copies int)
	// Update replaces the copies, one at a time, by some that have the variable VERSION.
	Update(s Service, copies int, version string)
	// Settled reports whether the platform says that these copies run, and that it has nothing more to do for them.
	Settled(s Service, copies int) bool
	// Placed returns how many copies have a node.
	Placed(s Service) int
	// Batch prepares a job that runs a command many times, without a second try.
	Batch(command []string, tasks, atOnce int) Batch
}

// Batch is a job of short tasks.
type Batch struct {
	Start func()
	Ended func() (succeeded, failed int)
}

// Service is a command that runs below an init program, with a network of its own and a limit for its memory.
type Service struct {
	Name    string
	Command []string
	Port    int // on which it listens; 0 for none
}

const (
	imageName = "busybox:1"
	memoryMiB = 16 // of each container
)

func busybox(t testing.TB) v1.Image {
	t.Helper()
	image, err := images.Busybox()
	if err != nil {
		t.Fatal(err)
	}
	return image
}

// object is a JSON object in a request.
type object = map[string]any

// jsonAPI is the HTTP API of a peer.
type jsonAPI struct {
	t      testing.TB
	client *http.Client
}

// api returns a client for an address on the machine.
func (m *Machine) api(network, address string) jsonAPI {
	transport := &http.Transport{DialContext: func(ctx context.Context, _, _ string) (c net.Conn, err error) {
		err = m.Within(func() error {
			c, err = new(net.Dialer).DialContext(ctx, network, address)
			return err
		})
		return c, err
	}}
	m.t.Cleanup(transport.CloseIdleConnections)
	return jsonAPI{m.t, &http.Client{Transport: transport, Timeout: time.Minute}}
}

// get decodes an answer into to.
func (a jsonAPI) get(path string, to any) {
	a.t.Helper()
	answer, err := a.client.Get("http://peer" + path)
	if err := json.Unmarshal(a.read(path, answer, err), to); err != nil {
		a.t.Fatalf("%s: %v", path, err)
	}
}

func (a jsonAPI) post(path string, body object) {
	a.t.Helper()
	text, err := json.Marshal(body)
	if err != nil {
		a.t.Fatal(err)
	}
	answer, err := a.client.Post("http://peer"+path, "application/json", bytes.NewReader(text))
	a.read(path, answer, err)
}

// read returns the body of an answer, which has to be a success.
func (a jsonAPI) read(path string, answer *http.Response, err error) []byte {
	a.t.Helper()
	if err != nil {
		a.t.Fatal(err)
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if err != nil || answer.StatusCode >= 300 {
		a.t.Fatalf("%s: %s, %v\n%s", path, answer.Status, err, text)
	}
	return text
}
