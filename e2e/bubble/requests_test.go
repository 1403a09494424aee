package bubble

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"slipway/api"
	"slipway/api/client"
	identities "slipway/api/machine"
	"slipway/api/pb"
	"slipway/api/pools"
	"slipway/e2e/awsfake"
	"slipway/e2e/need"
	"slipway/server"
	"slipway/server/calls"
)

var requestSeed = flag.Uint64("request-seed", 1, "the first seed of TestGeneratedRequests")
var printRequests = flag.Bool("requests", false, "print the generated requests and their errors")

// lateCalls take away what other calls need to get past their first checks. They come last, in this order.
var lateCalls = []string{
	"SetEnv", "Scale", "CreateBuild", "Deploy", "ImportBuild", "Promote", "Rollback", "PutGitHost", "MoveApp", "LockApp",
	"SetEncryption", "DisconnectGit", "RemoveGitHost", "StopApp", "StartApp", "SetPipeline", "FreezeApp", "PromoteFrom",
	"RenameApp", "ApplyRack", "ExpireApp", "DeleteApp", "UndeleteApp", "UpdateNode", "RemoveTeam", "RotateAuthority",
	"RemoveNode",
}

// TestGeneratedRequests sends requests to every call, for an app of every kind of source. Like every test here, it
// fails if the server recovers from a panic, whether in a call or in the work that follows from it.
func TestGeneratedRequests(t *testing.T) {
	for n := range need.Size[uint64](1, 10) {
		seed := *requestSeed + n
		t.Run(fmt.Sprint("seed", seed), func(t *testing.T) {
			withLedger(t, 1, func(s *ledgerApp) {
				f := s.newForge()
				defer f.stop()
				apps := s.appsOfEverySource(f)
				c := newCaller(s.rack, seed)
				defer c.conn.Close()
				for _, call := range shuffledCalls(c.random) {
					for _, app := range slices.Repeat(apps, need.Size(1, 5)) {
						c.try(call, app)
					}
					for i := 0; i < 30 && !c.accepted[call.Name]; i++ { // these two apps have what most calls need
						c.try(call, []api.AppName{"shop", "shop", "git"}[i%3])
					}
					time.Sleep(need.Size(0, 2*time.Second)) // virtual time, in which operations get further
				}
				time.Sleep(time.Minute) // virtual time, for the work that the calls have started
				s.must(s.Troubles(s.ctx, ""))
				c.checkDepth()
			})
		})
	}
}

// appsOfEverySource adds apps to shop, whose build was imported.
func (r *rack) appsOfEverySource(f *forge) []api.AppName {
	r.must(r.CreateTeam(r.ctx, api.Team{Name: "red"}))
	r.types("slipway apps backup shop --name one")
	r.types("slipway apps clone shop --name staging")
	r.deployFile("manifest", "slipway.yml", manifest(1, ""))
	r.deployFile("compose", "compose.yaml", composedApp)
	r.types("slipway deploy --image app --port 3000 -a image")
	for _, app := range []api.AppName{"empty", "detected", "git"} {
		r.must(r.CreateApp(r.ctx, app))
	}
	source, err := r.UploadSource(r.ctx, "detected", strings.NewReader(tgz(map[string]string{"main.go": ""})))
	r.must(nil, err)
	r.must(r.CreateBuild(r.ctx, "detected", client.Build{
		Source: source, Manifest: "services: {web: {build: ., port: 3000}}", Options: api.BuildOptions{Promote: true},
		Held: &api.Held{Files: map[string]string{"Dockerfile": "FROM scratch"}},
	}))
	f.push(bare(1, ""))
	f.propose(1, 1, bare(2, ""))
	r.must(r.ConnectGit(r.ctx, "git", api.GitSettings{Repository: "acme/shop"}, ""))
	r.must(nil, r.EnablePreviews(r.ctx, "git", api.PreviewSettings{}, nil, nil))
	for _, app := range []api.AppName{"detected", "git", "git-pr-1"} {
		r.statusIs(app, "running")
	}
	return []api.AppName{"shop", "staging", "manifest", "compose", "image", "empty", "detected", "git", "git-pr-1"}
}

func shuffledCalls(random *rand.Rand) []*calls.Call {
	all := calls.All()
	random.Shuffle(len(all), reflect.Swapper(all))
	slices.SortStableFunc(all, func(a, b *calls.Call) int {
		return stageOf(a) - stageOf(b)
	})
	return all
}

// stageOf puts the calls that create objects before those that use them, and those before the ones that remove them.
func stageOf(call *calls.Call) int {
	begins := func(verb string) bool { return strings.HasPrefix(call.Name, verb) }
	switch {
	case slices.Contains(lateCalls, call.Name):
		return 3 + slices.Index(lateCalls, call.Name)
	case slices.ContainsFunc([]string{"Remove", "Delete"}, begins):
		return 2
	case slices.ContainsFunc([]string{"Put", "Create", "Add", "Propose", "BackUp", "Run", "Pause"}, begins):
		return 0
	}
	return 1
}

// caller sends generated requests as an admin, so that no check of rights keeps them from their handlers.
type caller struct {
	r        *rack
	conn     *grpc.ClientConn
	token    string
	random   *rand.Rand
	accepted map[string]bool // by call: whether any request has succeeded
}

func newCaller(r *rack, seed uint64) *caller {
	trust, err := identities.NewTrust([]byte(r.file(server.TrustFile)))
	r.must(nil, err)
	conn, err := grpc.NewClient("passthrough:///"+grpcAddr, grpc.WithContextDialer(r.dial), grpc.WithNoProxy(),
		grpc.WithTransportCredentials(credentials.NewTLS(trust.Client())))
	r.must(nil, err)
	return &caller{r: r, conn: conn, token: strings.TrimSpace(r.file(server.AdminTokenFile)),
		random: rand.New(rand.NewPCG(seed, 0)), accepted: map[string]bool{}}
}

func (c *caller) try(call *calls.Call, app api.AppName) {
	if call == calls.Backup.Call && c.accepted[call.Name] {
		return // each one spends half a second on deriving a key
	}
	g := generator{Rand: c.random, call: call, app: app, list: func(of *calls.Call) []string { return c.ids(of, app) }}
	request := g.request()
	failedBefore := c.r.t.Failed()
	c.announce(request, call)
	_, err := c.send(call, request)
	c.accepted[call.Name] = c.accepted[call.Name] || err == nil
	if call == calls.RemoveNode.Call {
		c.noteRemovedNodes()
	}
	if *printRequests {
		c.r.t.Logf("%s {%.300v}: %v", call.Name, request, err)
	}
	if code := status.Code(err); code == codes.Unauthenticated || code == codes.Unimplemented {
		c.r.t.Fatalf("%s has not reached its handler: %v", call.Name, err)
	}
	if c.r.t.Failed() && !failedBefore {
		c.r.t.Logf("the last request was %s {%.2000v}: %v", call.Name, request, err)
	}
}

// announce tells the machines of a request after which a router may lead to a process that gets a signal. It comes
// before the request, because an agent can act before the answer arrives.
func (c *caller) announce(request proto.Message, call *calls.Call) {
	for _, m := range c.r.machines {
		switch {
		case call == calls.KillProcess.Call:
			m.killed.Store(api.ProcessID(request.(*pb.ObjectRequest).GetId()), true)
		case call == calls.RemoveNode.Call && request.(*pb.NodeRequest).GetNode() == m.name:
			m.removed.Store(true) // noteRemovedNodes takes it back after a refusal
		}
	}
}

func (c *caller) noteRemovedNodes() {
	nodes, err := c.r.Nodes(c.r.ctx)
	c.r.must(nil, err)
	for _, m := range c.r.machines {
		m.removed.Store(!slices.ContainsFunc(nodes, func(n api.Node) bool { return n.Name == m.name }))
	}
}

// send makes a call of any shape, and returns its last answer. A stream that follows something ends after a moment.
func (c *caller) send(call *calls.Call, request proto.Message) (last any, err error) {
	ctx, cancel := context.WithTimeout(c.r.ctx, 2*time.Second)
	defer cancel()
	ctx = metadata.AppendToOutgoingContext(ctx, "authorization", "Bearer "+c.token)
	stream, err := c.conn.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, call.Path())
	if err != nil {
		return nil, err
	}
	_ = errors.Join(stream.SendMsg(request), stream.CloseSend()) // RecvMsg returns the cause
	for {
		answer := reflect.New(call.Answer).Interface()
		if err := stream.RecvMsg(answer); errors.Is(err, io.EOF) {
			return last, nil
		} else if err != nil {
			return last, err
		}
		last = answer
	}
}

// ids returns the IDs of the objects that a call lists for an app.
func (c *caller) ids(list *calls.Call, app api.AppName) (ids []string) {
	request := reflect.New(list.Request)
	request.Elem().FieldByName("App").SetString(string(app))
	answer, _ := c.send(list, request.Interface().(proto.Message)) // the app may be gone
	documents, _ := answer.(*pb.Documents)
	objects, err := pb.List[struct{ ID string }](documents)
	c.r.must(nil, err)
	for _, object := range objects {
		ids = append(ids, object.ID)
	}
	return ids
}

// checkDepth fails if the requests have become so wrong that they only test the first checks of the handlers.
func (c *caller) checkDepth() {
	refused := slices.DeleteFunc(slices.Sorted(maps.Keys(c.accepted)), func(name string) bool { return c.accepted[name] })
	c.r.t.Logf("%d of %d calls have refused all requests: %s", len(refused), len(c.accepted), refused)
	if len(refused) > len(c.accepted)*2/5 {
		c.r.t.Error("too few calls have accepted a request")
	}
}

func TestAPoolWithoutNodesCanLoseItsLastSetting(t *testing.T) {
	inBubble(t, nil, func(r *rack) {
		at := account
		at.Endpoint = "http://aws.test"
		r.must(r.SetAWS(r.ctx, at, awsfake.SecretKey))
		pool, err := r.SetPool(r.ctx, pools.Settings{Pool: api.Pool{Name: "spare"}, TargetGroups: &[]string{}})
		if err != nil || pool.Name != "spare" || len(pool.TargetGroups) > 0 {
			t.Errorf("%+v, %v", pool, err)
		}
	})
}

func TestAnExpiryInTheWrongUnitIsRefused(t *testing.T) {
	inBubble(t, nil, func(r *rack) {
		r.must(r.CreateApp(r.ctx, "shop"))
		r.fails(api.CodeInvalid, "seconds since 1970")(nil, r.ExpireApp(r.ctx, "shop", time.Unix(time.Now().UnixMilli(), 0)))
	})
}

func TestRemovingAPersonWithoutANameRevokesNoToken(t *testing.T) {
	inBubble(t, nil, func(r *rack) {
		r.types("slipway tokens create spare --role admin") // the last admin token cannot be revoked anyway
		r.fails(api.CodeInvalid, "is empty")(nil, r.RemovePerson(r.ctx, ""))
		r.must(r.Apps(r.ctx))
	})
}
