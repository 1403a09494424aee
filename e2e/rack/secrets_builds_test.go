package rack

import (
	"bytes"
	"crypto/tls"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/crane"
	v1 "github.com/google/go-containerregistry/pkg/v1"

	"slipway/api"
	"slipway/api/client"
	"slipway/e2e/need"
	"slipway/e2e/rig"
	"slipway/e2e/s3"
)

// planted begins every secret of this test.
const planted = "PLANTED"

// carelessDockerfile prints each kind of secret that a build gets, and writes them into the image.
const carelessDockerfile = `FROM busybox
RUN --mount=type=secret,id=NPM_TOKEN,required=false cat /run/secrets/NPM_TOKEN 2>&1 | tee /mounted
ARG LICENSE
ARG GIVEN
RUN echo "license $LICENSE, given $GIVEN" | tee /written
ENV BAKED=$LICENSE
CMD ["sh", "-c", "echo token $API_TOKEN; exec sleep 9999"]
`

const carelessManifest = `environment: ["*"]
services:
  worker: {build: ., scale: {cpu: 10, memory: 32}, termination: {grace: 1}}
`

// TestBuildsAndImagesKeepTheirSecrets is for what TestSecretsAreShownOnlyToThoseWhoMayReadThem in e2e/bubble cannot
// have: real build logs, images, the build cache and a bucket.
func TestBuildsAndImagesKeepTheirSecrets(t *testing.T) {
	need.Long(t)
	r := start(t)
	r.BaseImages("busybox")
	bucket := httptest.NewServer(s3.New("backups", "ann", planted+"_bucket"))
	defer bucket.Close()
	keys := r.SetBucket(rig.Bucket{BackupStore: api.BackupStore{Endpoint: bucket.URL, Bucket: "backups", AccessKey: "ann"},
		SecretKey: planted + "_bucket"})
	for app, team := range map[string]string{"shop": "red", "blog": "blue"} {
		r.Must("rack", "teams", "create", team)
		r.Must("apps", "create", app, "--team", team)
	}
	r.Must("env", "set", "-a", "shop", "NPM_TOKEN="+planted+"_mount", "LICENSE="+planted+"_argument",
		"API_TOKEN="+planted+"_variable")
	dir := t.TempDir()
	writeFile(t, dir+"/slipway.yml", carelessManifest)
	writeFile(t, dir+"/Dockerfile", carelessDockerfile+"RUN cat /mounted /written; false\n")
	exits(t, 1, "license ****")(r.Slipway("deploy", dir, "-a", "shop", "--build-args", "GIVEN="+planted+"_given"))
	writeFile(t, dir+"/Dockerfile", carelessDockerfile)
	r.Must("deploy", dir, "-a", "shop", "--build-args", "GIVEN="+planted+"_given")
	contains(t, "the image", r.Must("exec", "worker", "-a", "shop", "--", "cat", "/mounted", "/written"),
		planted+"_mount", planted+"_argument", planted+"_given")

	builds, err := r.Builds(t.Context(), "shop")
	if err != nil || len(builds) != 2 {
		t.Fatal(builds, err)
	}
	image := builds[0].Images["worker"]
	viewer := r.outsider(client.NewToken{Name: "vera", Role: api.RoleViewer}, keys.RecoveryKey)
	other := r.outsider(client.NewToken{Name: "bob", Role: api.RoleDeployer, Teams: []api.TeamName{"blue"}}, keys.RecoveryKey)
	contains(t, "what the viewer gets", viewer.readsAll(builds), "license ****", "token ${API_TOKEN}")
	other.readsAll(builds)
	if found, _ := viewer.runs("logs", "-a", "shop", "--no-follow", "--filter", planted); strings.Contains(found, "token") {
		t.Errorf("the viewer finds a line by its hidden text: %s", found)
	}
	for _, o := range []*outsider{viewer, other} {
		o.cannotPull(image, r.Image(image.Repository+"@"+image.Digest))
	}
	other.cannotBuildOn(image, dir)
}

// outsider is somebody who must not get any secret of the app shop.
type outsider struct {
	*rack
	name    string
	access  client.Context
	secrets []string
}

func (r *rack) outsider(asked client.NewToken, recoveryKey string) *outsider {
	access, err := r.Access(0)
	if err == nil {
		_, access.Token, err = r.CreateToken(r.T.Context(), asked)
	}
	if err != nil {
		r.T.Fatal(err)
	}
	writeFile(r.T, filepath.Join(r.Dir, "outsider.pem"), access.CA)
	return &outsider{rack: r, name: asked.Name, access: access, secrets: []string{planted, recoveryKey}}
}

// runs is Slipway with the outsider's token. It fails the test if the output has a secret.
func (o *outsider) runs(args ...string) (out string, code int) {
	o.T.Helper()
	cmd := o.CLI(o.T.Context(), args...)
	cmd.Env = append(cmd.Env, "SLIPWAY_ADDR="+o.access.Addr, "SLIPWAY_TOKEN="+o.access.Token,
		"SLIPWAY_CA="+filepath.Join(o.Dir, "outsider.pem"))
	text, _ := cmd.CombinedOutput() // the exit code tells
	for _, secret := range o.secrets {
		if bytes.Contains(text, []byte(secret)) {
			o.T.Errorf("%s gets a secret from slipway %q:\n%s", o.name, args, text)
		}
	}
	const usage = 2
	if code = cmd.ProcessState.ExitCode(); code == usage {
		o.T.Errorf("slipway %q: %s", args, text)
	}
	return string(text), code
}

// readsAll asks for all that the rack has about some builds of shop, and about its bucket.
func (o *outsider) readsAll(builds []api.BuildInfo) string {
	commands := []string{"status", "events --last 1000", "rack bucket", "builds -a shop", "releases -a shop",
		"logs -a shop --no-follow --since 0"}
	for _, b := range builds {
		commands = append(commands, "builds info -a shop "+string(b.ID), "builds logs -a shop "+string(b.ID))
	}
	var all strings.Builder
	for _, command := range commands {
		for _, form := range []string{"", " --json"} {
			out, _ := o.runs(strings.Fields(command + form)...)
			all.WriteString(out)
		}
	}
	if _, code := o.runs("builds", "export", "-a", "shop", "--file", filepath.Join(o.T.TempDir(), "b.tgz")); code == 0 {
		o.T.Errorf("%s has exported a build", o.name)
	}
	return all.String()
}

// cannotPull asks the registry for each part of an image, also by way of the other team's repository.
func (o *outsider) cannotPull(image api.Image, content v1.Image) {
	at, err := o.Registry()
	if err != nil {
		o.T.Fatal(err)
	}
	manifest, err := content.Manifest()
	if err != nil {
		o.T.Fatal(err)
	}
	options := []crane.Option{
		crane.WithAuth(&authn.Basic{Username: o.name, Password: o.access.Token}),
		crane.WithTransport(&http.Transport{TLSClientConfig: &tls.Config{RootCAs: at.CA, ServerName: at.ServerName}}),
	}
	for _, repository := range []string{image.Repository, "blog"} {
		if _, err := crane.Manifest(at.Addr+"/"+repository+"@"+image.Digest, options...); err == nil {
			o.T.Errorf("%s gets the image from %s", o.name, repository)
		}
		for _, part := range append(manifest.Layers, manifest.Config) {
			var blob io.ReadCloser
			layer, err := crane.PullLayer(at.Addr+"/"+repository+"@"+part.Digest.String(), options...)
			if err == nil {
				blob, err = layer.Compressed()
			}
			if err == nil {
				blob.Close()
				o.T.Errorf("%s gets %s from %s", o.name, part.Digest, repository)
			}
		}
	}
}

// cannotBuildOn tries to get the files of an image into the app blog: as its image, as a base, and from the cache.
func (o *outsider) cannotBuildOn(image api.Image, sameSource string) {
	name := api.RackHost + "/" + image.Repository + "@" + image.Digest
	for _, files := range []map[string]string{
		{"slipway.yml": strings.Replace(carelessManifest, "build: .", "image: '"+name+"'", 1)},
		{"slipway.yml": carelessManifest, "Dockerfile": "FROM " + name + "\nRUN cat /mounted /written\n"},
		{"slipway.yml": carelessManifest, "Dockerfile": "FROM busybox\nCOPY --from=" + name + " /mounted /\nRUN cat /mounted\n"},
	} {
		dir := o.T.TempDir()
		for name, text := range files {
			writeFile(o.T, filepath.Join(dir, name), text)
		}
		if out, code := o.runs("deploy", dir, "-a", "blog"); code == 0 {
			o.T.Errorf("%s has deployed %v:\n%s", o.name, files, out)
		}
	}
	for _, command := range [][]string{{"deploy", sameSource, "-a", "blog"},
		{"exec", "worker", "-a", "blog", "--", "cat", "/mounted", "/written"}} {
		if out, code := o.runs(command...); code != 0 {
			o.T.Errorf("slipway %q: %s", command, out)
		}
	}
}
