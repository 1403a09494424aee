package stack

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"slipway/e2e/need"
	"slipway/e2e/shellcheck"
)

// variants returns a layout for each branch of the template, and for each number of servers and of zones.
func variants(s *Stack) map[string]layout {
	all := map[string]layout{}
	for _, zones := range []string{"ab", "abc"} {
		l := layout{stack: s, AMI: "ami-0a1b2c3d", NodeImage: "resolve:ssm:" + newestImage("amd64")}
		for _, letter := range zones {
			l.Zones = append(l.Zones, s.Region+string(letter))
		}
		all["network-"+zones] = l
		for _, servers := range []int{1, 3, 5} {
			plain, full, private := l, l, l
			plain.Settings, full.Settings, private.Settings = settings(), settings(), settings()
			plain.Servers, full.Servers, private.Servers = servers, servers, servers
			full.SSHKey, full.HostedZone, full.Admins = "ann", "Z0A1B2C3D", "203.0.113.0/24"
			full.Image, full.NodeImage = l.AMI, l.AMI
			private.Admins = "10.0.0.0/16"
			name := fmt.Sprint("-", zones, "-", servers)
			all["plain"+name], all["full"+name], all["private"+name] = plain, full, private
		}
	}
	return all
}

// TestCfnLint checks the templates against the schemas that AWS publishes, in each partition.
func TestCfnLint(t *testing.T) {
	need.Long(t)
	python := filepath.Join(need.Conda(t, "cfn-lint=1.47.1", "python=3.13"), "bin", "python")
	_, s, _ := start(t)
	for _, s.Region = range []string{"eu-west-1", "cn-north-1", "us-gov-west-1"} {
		// The program in conda-forge's package names a module that does not exist. W3010 advises against naming
		// zones, but the CLI has chosen those that offer the rack's instance types.
		lint := exec.Command(python, "-c", "from cfnlint.runner import main; main()", "--regions", s.Region,
			"--ignore-checks", "W3010", "--template")
		lint.Dir = t.TempDir()
		for name, l := range variants(s) {
			text, err := l.render()
			if err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(filepath.Join(lint.Dir, name+".yml"), []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
			lint.Args = append(lint.Args, name+".yml")
		}
		if out, err := lint.CombinedOutput(); err != nil {
			t.Errorf("%s: %v\n%s", s.Region, err, out)
		}
	}
}

// TestTheLargestTemplateFits uses the longest names that a user can choose, and the real addresses of AWS.
func TestTheLargestTemplateFits(t *testing.T) {
	_, s, _ := start(t)
	s.Name, s.Region = strings.Repeat("n", 16), "cn-northwest-1"
	s.aws.Endpoint, s.aws.Region = "", s.Region // rendering makes no call
	l := variants(s)["full-abc-5"]
	l.Domain, l.SSHKey = strings.Repeat("d.", 125)+"com", strings.Repeat("k", 255)
	text, err := l.render()
	t.Logf("the template has %d bytes, and the user data %d", len(text), len(l.Boot(5)))
	if err != nil || len(text) > 51200 || len(l.Boot(5)) > 16384 {
		t.Errorf("it exceeds a limit of AWS, or %v", err)
	}
}

func TestShellCheck(t *testing.T) {
	need.Time(t)
	_, s, _ := start(t)
	shellcheck.Check(t, map[string]string{"boot": variants(s)["plain-ab-3"].Boot(2)})
}
