package stack

import (
	"encoding/json"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"slipway/api/managed"
)

const repository = "../../.."

// usesAWS matches the source of a file that can call AWS.
var usesAWS = regexp.MustCompile(`"github.com/aws/aws-sdk-go-v2/|"github.com/minio/minio-go/|"slipway/internal/awsjson"`)

// sourcesIn returns the files of a package, without its tests.
func sourcesIn(t *testing.T, dir string) (sources map[string]string, callsAWS bool) {
	names, err := filepath.Glob(filepath.Join(dir, "*.go"))
	if err != nil {
		t.Fatal(err)
	}
	sources = map[string]string{}
	for _, name := range slices.DeleteFunc(names, func(n string) bool { return strings.HasSuffix(n, "_test.go") }) {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		sources[name] = string(text)
		head, _, _ := strings.Cut(sources[name], "\n)")
		callsAWS = callsAWS || usesAWS.MatchString(head)
	}
	return sources, callsAWS
}

// callsOfTheRack returns the actions that each package of the daemon needs, and those of the library that answers DNS
// challenges at Route 53.
func callsOfTheRack(t *testing.T) map[string][]string {
	all := map[string][]string{}
	for _, top := range []string{"agent", "cmd/slipwayd", "internal", "server"} {
		err := fs.WalkDir(os.DirFS(repository), top, func(dir string, e fs.DirEntry, err error) error {
			if err != nil || !e.IsDir() || strings.Contains(dir, "testdata") {
				return err
			}
			if sources, calls := sourcesIn(t, filepath.Join(repository, dir)); calls {
				all[dir] = actionsIn(t, sources)
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	lego, err := exec.CommandContext(t.Context(), "go", "list", "-m", "-f", "{{.Dir}}", "github.com/go-acme/lego/v4").Output()
	if err != nil {
		t.Fatal(err)
	}
	sources, _ := sourcesIn(t, filepath.Join(strings.TrimSpace(string(lego)), "providers/dns/route53"))
	all["server/edge/certificates"] = append(all["server/edge/certificates"], actionsIn(t, sources)...)
	return all
}

// allows reports whether a policy has an action, for a resource or, with "", for any.
func allows(p managed.Policy, action, resource string) bool {
	matches := func(patterns []string, name string) bool {
		return slices.ContainsFunc(patterns, func(pattern string) bool {
			flat := strings.NewReplacer("/", "|") // in IAM, * matches a slash too
			is, _ := path.Match(flat.Replace(pattern), flat.Replace(name))
			return is
		})
	}
	return slices.ContainsFunc(p.Statement, func(s managed.Statement) bool {
		return s.Effect == "Allow" && matches(s.Action, action) && (resource == "" || matches(s.Resource, resource))
	})
}

// rolesOf returns the policies of the servers and the nodes, and the ARN of the backup bucket.
func rolesOf(t *testing.T) (servers, nodes managed.Policy, backups string) {
	_, s, _ := start(t)
	l := layout{Settings: settings(), stack: s}
	l.HostedZone = "Z1"
	return l.Policy(true), l.Policy(false), "arn:aws:s3:::" + s.backups().name
}

// TestEveryCallIsAllowed: the policies have every action that the code calls, and the manual names those that an admin
// grants by hand. The test of each kind of resource in server/cloud/aws adds the actions that a call needs indirectly.
func TestEveryCallIsAllowed(t *testing.T) {
	calls := callsOfTheRack(t)
	servers, nodes, backups := rolesOf(t)
	documented := func(page, action string) bool {
		text, err := os.ReadFile(filepath.Join(repository, "docs/reference", page))
		_, name, _ := strings.Cut(action, ":")
		return err == nil && regexp.MustCompile(`\b`+name+`\b`).Match(text)
	}
	route53 := func(a string) bool { return allows(servers, a, "") && documented("aws.md", a) }
	allowed := map[string]func(action string) bool{
		"server/cloud/aws": func(a string) bool {
			if allows(managed.BucketPolicy("", "1", "slipway-shop-files-a"), a, "") { // the bucket's own keys make it
				return true
			}
			return a == "sts:GetCallerIdentity" || allows(managed.LeastPolicyIn(""), a, "") && allows(servers, a, "")
		},
		"server/cloud/kms": func(a string) bool { return documented("aws.md", a) }, // for a key of the admin
		"agent/logdrains": func(a string) bool {
			return allows(nodes, a, "") && allows(servers, a, "") && documented("logs.md", a)
		},
		"server/edge/dnsrecords": route53, "server/edge/certificates": route53,
		"server/blobs/bucket": func(a string) bool {
			resource := backups + "/state"
			if strings.Contains(a, "Bucket") || strings.Contains(a, "Lifecycle") {
				resource = backups
			}
			// The check of a bucket tries to delete a version, to warn of a key that may.
			return a == "s3:DeleteObjectVersion" || allows(servers, a, resource) && documented("aws.md", a)
		},
	}
	for pkg := range allowed {
		if len(calls[pkg]) == 0 {
			t.Errorf("no call was found in %s", pkg)
		}
	}
	for pkg, actions := range calls {
		t.Log(pkg, actions)
		for _, action := range actions {
			if allowed[pkg] == nil || !allowed[pkg](action) {
				t.Errorf("%s calls %s, which is missing in its policy or in the manual", pkg, action)
			}
		}
	}
}

// TestServersCannotDestroyLockedBackups: neither directly, nor by changing the bucket's policy or its settings.
func TestServersCannotDestroyLockedBackups(t *testing.T) {
	servers, _, backups := rolesOf(t)
	for action := range strings.FieldsSeq("BypassGovernanceRetention DeleteBucket DeleteBucketPolicy DeleteObjectVersion " +
		"PutBucketAcl PutBucketObjectLockConfiguration PutBucketPolicy PutBucketVersioning PutLifecycleConfiguration") {
		for _, resource := range []string{backups, backups + "/state", "arn:aws:s3:::slipway-backups"} {
			if allows(servers, "s3:"+action, resource) {
				t.Errorf("the servers may %s on %s", action, resource)
			}
		}
	}
	if bucket := managed.NewID("shop", "files", 1); !allows(servers, "s3:PutBucketPolicy", "arn:aws:s3:::"+bucket) {
		t.Errorf("the servers may not set up the bucket %s of an app", bucket)
	}
}

// TestPoliciesFitIAM: in the partition with the longest name, too.
func TestPoliciesFitIAM(t *testing.T) {
	servers, _, _ := rolesOf(t)
	for limit, p := range map[int]managed.Policy{6144: managed.LeastPolicyIn("us-gov-west-1"), 10240: servers} {
		if text, err := json.Marshal(p); err != nil || len(text) > limit {
			t.Errorf("a policy has %d characters, and the limit is %d: %v", len(text), limit, err)
		}
	}
}
