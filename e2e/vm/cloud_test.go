package vm

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"slipway/cmd/slipway/shell"
	"slipway/cmd/slipway/stack"
	"slipway/e2e/awsfake"
)

// cloudURL is where a machine reaches the port in VM_SERVICE.
const cloudURL = "http://10.0.2.100"

// vendorData keeps cloud-init from changing what vm.sh has set up, and lets needrestart restart services without
// asking, as it does on Ubuntu.
const vendorData = `#cloud-config
apt: {preserve_sources_list: true}
growpart: {mode: "off"}
locale: false
preserve_hostname: true
resize_rootfs: false
ssh_deletekeys: false
ssh_genkeytypes: [ed25519]
users: []
write_files:
  - {path: /etc/needrestart/conf.d/automatic.conf, content: "$nrconf{restart} = 'a';"}
`

// awsAnswer answers all the questions that the CLI asks before it writes a template.
const awsAnswer = `<r><GetCallerIdentityResult><Account>` + awsfake.Number + `</Account></GetCallerIdentityResult>
<instanceTypeSet><item><processorInfo><supportedArchitectures><item>x86_64</item></supportedArchitectures>
</processorInfo></item></instanceTypeSet><instanceTypeOfferingSet><item><location>` + awsfake.Region + `a</location></item>
<item><location>` + awsfake.Region + `b</location></item></instanceTypeOfferingSet></r>`

// cloud is the provider of a machine. It serves the seed of cloud-init, and stands in for the metadata service, the
// bucket and CloudFormation.
type cloud struct {
	*httptest.Server
	mu    sync.Mutex
	files map[string]string // by the last element of their path; "signal" has the status that CloudFormation got
}

func newCloud(t *testing.T, deb string) *cloud {
	content, err := os.ReadFile(deb)
	if err != nil {
		t.Fatal(err)
	}
	c := &cloud{files: map[string]string{"slipway.deb": string(content), "vendor-data": vendorData,
		"local-ipv4": "10.0.2.15", "network-config": ""}}
	metadata, mux := awsfake.New(time.Now).Metadata("i-test"), http.NewServeMux()
	mux.Handle("/latest/api/", metadata)
	mux.Handle("/latest/meta-data/iam/", metadata)
	mux.Handle("/latest/meta-data/instance-id", metadata)
	mux.HandleFunc("/", c.serve)
	c.Server = httptest.NewServer(mux)
	t.Cleanup(c.Close)
	return c
}

func (c *cloud) serve(w http.ResponseWriter, r *http.Request) {
	switch name := path.Base(r.URL.Path); {
	case r.Method == http.MethodGet:
		fmt.Fprint(w, c.get(name))
	case r.Method == http.MethodPut:
		body, _ := io.ReadAll(r.Body) // the test fails if a token is incomplete
		c.put(name, string(body))
	case r.FormValue("Action") == "SignalResource":
		c.put("signal", r.FormValue("Status"))
	default:
		fmt.Fprint(w, awsAnswer)
	}
}

func (c *cloud) get(name string) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.files[name]
}

func (c *cloud) put(name, text string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.files[name] = text
}

// seed gives the next boot its user data. cloud-init runs user data once for each instance.
func (c *cloud) seed(instance, userData string) {
	c.put("meta-data", "instance-id: "+instance)
	c.put("user-data", userData)
}

// serverUserData returns the user data of the first server in the CloudFormation template, with this cloud's addresses.
func (c *cloud) serverUserData(t *testing.T) string {
	awsfake.SetEnvironment(t.Setenv)
	config := "SLIPWAY_CONFIG=" + filepath.Join(t.TempDir(), "config.json") // the test's own
	s, err := stack.Open(t.Context(), shell.New(nil, io.Discard, io.Discard, []string{config}),
		stack.Place{Name: "main", Endpoint: c.URL, Timeout: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	text, err := s.Template(t.Context(), &stack.Settings{Domain: "apps.test", Servers: 1, ServerType: "t3.medium",
		NodeType: "t3.medium", MaxNodes: 1, Admins: stack.Everybody, Image: "ami-0a1b2c3d"})
	var template struct {
		Resources map[string]struct {
			Properties struct {
				UserData map[string]string `yaml:"UserData"`
			} `yaml:"Properties"`
		} `yaml:"Resources"`
	}
	if err := cmp.Or(err, yaml.Unmarshal([]byte(text), &template)); err != nil {
		t.Fatal(err)
	}
	first, rest, _ := strings.Cut(template.Resources["Server1"].Properties.UserData["Fn::Base64"], "\n")
	return first + "\nAWS_EC2_METADATA_SERVICE_ENDPOINT=" + cloudURL + "\n" + strings.ReplaceAll(rest, c.URL, cloudURL)
}

// poolUserData returns the user data with which a machine of a pool joins the server.
func (c *cloud) poolUserData(t *testing.T) string {
	sum := fmt.Sprintf("%x", sha256.Sum256([]byte(c.get("slipway.deb"))))
	cmd := exec.Command("../../packaging/pools/user-data", cloudURL+"/slipway.deb", sum)
	cmd.Env = append(os.Environ(), "SLIPWAY_JOIN_TOKEN="+c.get("join-agent.token"), "SLIPWAY_SERVERS=10.0.2.15:7420")
	out, err := cmd.Output()
	if err != nil {
		t.Fatal(err)
	}
	return string(out)
}
