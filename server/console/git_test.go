package console

import (
	"context"
	"net/http"
	"net/url"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/pb"
)

func TestAFormThatFailsDoesNotRepeatTheToken(t *testing.T) {
	f := &form{Fields: []field{{Name: "repository"}, gitTokenField}}
	f.keep(&call{r: &http.Request{URL: &url.URL{},
		PostForm: url.Values{"repository": {exampleURL}, gitTokenField.Name: {"TOPSECRET"}}}}, false)
	if f.Fields[0].Value != exampleURL || f.Fields[1].Value != "" {
		t.Errorf("the form has %+v", f.Fields)
	}
}

func (f *fakeRack) ListGit(context.Context, *pb.AppRequest) (*pb.Documents, error) {
	const commit = "3f786850e387550fdab836ed7e6dc881de23001b"
	branch := "main" + sick(f, `"'><script>alert(1)</script>`) // git allows this, but no spaces or escape codes
	return pb.Docs([]api.GitInfo{{
		GitConnection: api.GitConnection{App: "shop", Previews: &api.PreviewSettings{Max: 5}, Problem: sick(f, hostile),
			GitSettings: api.GitSettings{Host: "gitea", Repository: "acme/shop", Branch: branch}},
		URL: "https://git.example.com/acme/shop",
		Runs: []api.GitRun{{Target: "shop", Commit: commit, Title: "Fix " + sick(f, hostile), Author: "gitea:ann",
			Status: api.RunLive, Deployment: "D12", Created: f.ago(time.Hour)}},
		Pulls: []api.PreviewInfo{{App: "shop-pr-7", Status: api.RunWaiting, Unapproved: true,
			PullRequest: api.PullRequest{Number: 7, Title: "Add " + sick(f, hostile), Commit: commit, Author: "bob", Fork: true}}},
	}}), nil
}

func (f *fakeRack) ListGitHosts(context.Context, *pb.GetRackRequest) (*pb.Documents, error) {
	return pb.Docs([]api.GitHost{{Name: "gitea", Kind: api.Gitea, URL: "https://git.example.com"}}), nil
}

func (f *fakeRack) PutGitHost(context.Context, *pb.GitHostRequest) (*pb.Document, error) {
	return pb.Doc(api.GitHost{Name: "gitea", Account: "bot"}), nil
}

func (f *fakeRack) ConnectGit(context.Context, *pb.ConnectGitRequest) (*pb.Document, error) {
	return pb.Doc(api.GitInfo{}), nil
}

func (f *fakeRack) DeployGit(context.Context, *pb.GitRunRequest) (*pb.Document, error) {
	return pb.Doc(api.GitRun{}), nil
}

func (f *fakeRack) DisconnectGit(context.Context, *pb.AppRequest) (*pb.Empty, error) {
	return &pb.Empty{}, nil
}

func (f *fakeRack) SetPreviews(context.Context, *pb.SetPreviewsRequest) (*pb.Empty, error) {
	return &pb.Empty{}, nil
}

func (f *fakeRack) ApprovePreview(context.Context, *pb.GitRunRequest) (*pb.Empty, error) {
	return &pb.Empty{}, nil
}

func (f *fakeRack) ListRepositories(_ context.Context, r *pb.ListRepositoriesRequest) (*pb.Documents, error) {
	all := []api.GitRepository{{Name: "acme/shop", Default: "main", Branches: []string{"main", "prices"}},
		{Name: "acme/blog", Default: "trunk" + sick(f, `"'><script>alert(1)</script>`)}}
	if r.GetRepository() != "" {
		all = all[:1]
	}
	return pb.Docs(all), nil
}
