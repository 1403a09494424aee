package control_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc/metadata"

	"slipway/api"
	"slipway/api/pb"
	"slipway/manifest"
	"slipway/raftstore/state"
)

// unprotected has everything that version 0.6.0 deployed without the protection that it asks for.
const unprotected = `services:
  web: {image: x, port: 80, whitelist: 192.0.2.0/24, auth: {anna: PW}, hostPorts: [22]}
  staff: {image: x, port: 80, whitelist: "${OFFICE}"}
balancers:
  raw: {service: web, ports: {1883: 1883}}
`

// deployAsBefore makes the manifest unprotected live as R1, with the open ports that version 0.6.0 gave it.
func deployAsBefore(t *testing.T) *volumeRack {
	r := newVolumeRack(t)
	m, err := manifest.Load(unprotected, manifest.Options{})
	r.passes("load", err)
	specs := m.Specs()
	specs[0].HostPortAccess, specs[0].Balancers[0].Whitelist = nil, nil
	images := map[api.ServiceName]api.Image{"web": {Digest: "sha256:1"}, "staff": {Digest: "sha256:1"}}
	r.Must(
		state.CreateBuild{Build: api.Build{ID: "Bold", App: "shop", Manifest: unprotected, Services: specs}},
		state.EndBuild{Build: "Bold", Images: images,
			Release: &api.Release{ID: "R1", App: "shop", Build: "Bold", Manifest: unprotected, Services: specs}},
		state.CreateDeployment{Deployment: api.Deployment{ID: "D1", App: "shop", Release: "R1"}},
		state.UpdateDeployment{Deployment: api.Deployment{ID: "D1", Status: api.DeploySucceeded}},
	)
	return r
}

// missingProtections returns the evidence of the app's urgent trouble about protections; "" if it has none.
func (r *volumeRack) missingProtections() string {
	r.t.Helper()
	all, err := r.s.ListTroubles(r.t.Context(), &pb.AppRequest{App: "shop"})
	r.passes("troubles", err)
	if i := slices.IndexFunc(all, func(t api.Trouble) bool { return t.State == "unprotected" && t.Urgent }); i >= 0 {
		return strings.Join(all[i].Evidence, "\n")
	}
	return ""
}

func (r *volumeRack) setAndPromote(change *pb.SetEnvRequest) error {
	change.App = "shop"
	made, err := r.s.SetEnv(r.t.Context(), change)
	if err != nil {
		return err
	}
	return r.finish(r.s.Promote(r.t.Context(), &pb.ObjectRequest{App: "shop", Id: string(made.ID)}))
}

func TestAnAppThatRunsWithoutAProtectionKeepsWorking(t *testing.T) {
	r := deployAsBefore(t)
	for _, want := range []string{`unknown key "auth"`, "${OFFICE} has no value", "balancer raw", "host ports of service web"} {
		if got := r.missingProtections(); !strings.Contains(got, want) {
			t.Errorf("the trouble says %q, want %q", got, want)
		}
	}
	_, err := r.s.CreateBuild(t.Context(), &pb.CreateBuildRequest{App: "shop", Manifest: unprotected})
	if !strings.Contains(fmt.Sprint(err), "would protect nothing") {
		t.Errorf("its next build gets %v", err)
	}

	r.passes("another variable", r.setAndPromote(&pb.SetEnvRequest{Set: map[string]string{"OTHER": "1"}}))
	if _, web := r.active(); len(web.Balancers[0].Whitelist)+len(web.HostPortAccess) > 0 {
		t.Errorf("another variable has closed its ports: %+v, %+v", web.Balancers, web.HostPortAccess)
	}
	r.passes("the missing variable", r.setAndPromote(&pb.SetEnvRequest{Set: map[string]string{"OFFICE": "10.0.0.0/8"}}))
	if err := r.setAndPromote(&pb.SetEnvRequest{Unset: []string{"OFFICE"}}); api.CodeOf(err) != api.CodeInvalid {
		t.Errorf("taking the variable away again gets %v", err)
	}

	r.passes("a corrected manifest", r.deploy("whitelist: 192.0.2.0/24"))
	if got := r.missingProtections(); got != "" {
		t.Errorf("the trouble stays: %s", got)
	}
	r.passes("rollback", r.finish(r.s.Rollback(t.Context(), &pb.ObjectRequest{App: "shop", Id: "R1"})))
	if r.missingProtections() == "" {
		t.Error("the trouble does not come back with the old release")
	}
}

func TestAnOldCLICannotOpenAComposeApp(t *testing.T) {
	const login = "port: 80, http: {auth: {anna: PW}}"
	current := metadata.NewIncomingContext(t.Context(), metadata.Pairs(pb.LevelKey, api.CurrentLevel.String()))
	for _, c := range []struct{ live, next, refusal string }{
		{login, "port: 80", "remove the login of web"},
		{"port: 80, http: {forwardAuth: {url: 'https://sso.example/check'}}", "port: 80", "remove the forward"},
		{"port: 80, whitelist: 192.0.2.0/24", "port: 80", "remove the list of allowed addresses of web"},
		{"networks: [back]", "", "remove the separate networks of web"},
		{"isolated: true", "", "remove the isolation of web"},
		{"", "port: 80", "give web a public URL"},
		{login, login + ", command: serve", ""},
		{"port: 80", "port: 81", ""},
	} {
		converted := func(keys string) string { return "services:\n  web: {image: x, " + keys + "}\nx-compose: {}\n" }
		r := newVolumeRack(t)
		_, err := r.s.SetEnv(t.Context(), &pb.SetEnvRequest{App: "shop", Set: map[string]string{"PW": "s3cret-enough"}})
		r.passes("the password", err)
		r.addFinishedBuild("shop", "B1", converted(c.live), "web")
		live := r.runFinisher(r.s, "B1")
		r.passes(c.live+live.Failure,
			r.finish(r.s.Promote(t.Context(), &pb.ObjectRequest{App: "shop", Id: string(live.Release)})))

		request := &pb.CreateBuildRequest{App: "shop", Manifest: converted(c.next), ManifestFile: "compose.yaml"}
		before := r.View().Index()
		_, err = r.s.CreateBuild(t.Context(), request)
		if c.refusal == "" {
			r.passes("an ordinary build", err)
			continue
		}
		text := fmt.Sprint(err)
		if !strings.Contains(text, c.refusal) || !strings.Contains(text, "update the CLI") || r.View().Index() != before {
			t.Errorf("from {%s} to {%s}, an old CLI gets %v", c.live, c.next, err)
		}
		_, err = r.s.CreateBuild(current, request)
		r.passes("the current CLI", err)
		request.ManifestFile = "slipway.yml"
		_, err = r.s.CreateBuild(t.Context(), request)
		r.passes("a manifest of the user", err)
	}
}
