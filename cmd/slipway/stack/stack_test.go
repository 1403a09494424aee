package stack

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

func says(t *testing.T, got any, wants ...string) {
	t.Helper()
	for _, want := range wants {
		if !strings.Contains(fmt.Sprint(got), want) {
			t.Errorf("%v\nwant: %s", got, want)
		}
	}
}

func agree(Removal) error { return nil }

// installed returns a stack with all its parts.
func installed(t *testing.T) (*fake, *Stack) {
	t.Helper()
	f, s, _ := start(t)
	if st, err := s.create(t.Context(), settings()); err != nil || !st.runs() {
		t.Fatalf("%+v, %v", st, err)
	}
	f.with(func() { f.calls = nil })
	return f, s
}

// TestARollbackNamesItsCause: the error has the part, the cause and the next step, and the command then works again.
func TestARollbackNamesItsCause(t *testing.T) {
	for fails, wants := range map[[2]string][]string{
		{"Network", "The maximum number of VPCs has been reached."}: {
			"is ROLLBACK_COMPLETE, because Network (AWS::EC2::Thing) has failed: The maximum number of VPCs", "raise the quota"},
		{"NodeRole", "User ann is not authorized to perform iam:CreateRole"}: {"because NodeRole", "use keys that may create"},
		{"Server1", "Received FAILURE signal with UniqueId i-1"}: {
			"because Server1", "correct what its log says", "\n  server i-1 could not install the package"},
	} {
		f, s, said := start(t)
		f.with(func() { f.fails = fails })
		_, err := s.Install(t.Context(), settings())
		if says(t, err, wants...); strings.Contains(fmt.Sprint(err), "\x1b") {
			t.Errorf("a machine can write to the terminal: %q", err)
		}
		if st, err := s.create(t.Context(), settings()); err != nil || !st.runs() || s.bootLog(t.Context()) != "" {
			t.Errorf("the second time: %+v, %v", st, err)
		}
		says(t, said, "Deleting the stack of the attempt that failed", "  Server1: CREATE_COMPLETE")
	}
}

// TestEveryCommandCanBeTypedAgain: whichever answer is lost, the next attempt ends the work. No machine is deleted without
// a snapshot from after it has stopped.
func TestEveryCommandCanBeTypedAgain(t *testing.T) {
	for n, broken := 1, true; broken; n++ {
		f, s, _ := start(t)
		f.with(func() { f.breaks = n })
		broken = false
		twice := func(do func() error, holds func() bool) {
			t.Helper()
			err := do()
			if err != nil {
				broken = true
				says(t, err, "run the command again")
				err = do()
			}
			f.with(func() {
				if !holds() || err != nil && len(f.buckets) > 0 { // without a bucket, there is no rack to find
					t.Fatalf("without answer %d of %q: %v", n, f.calls, err)
				}
			})
		}
		create := func() error { _, err := s.create(t.Context(), settings()); return err }
		runs := func() bool {
			return f.machine == "running" && f.buckets[s.files().name][packageFile] == "package for amd64"
		}
		twice(create, runs)
		twice(func() error { _, err := s.Uninstall(t.Context(), false, agree); return err }, func() bool {
			return f.machine == "" && len(f.snapshots) > 0 && strings.HasSuffix(f.snapshots[0], "-stopped") &&
				len(f.buckets) == 2 && strings.Contains(f.template, "DataGroup:") && !strings.Contains(f.template, "Role")
		})
		twice(create, runs)
		twice(func() error { _, err := s.Uninstall(t.Context(), true, agree); return err },
			func() bool { return f.word == "" && len(f.snapshots)+len(f.buckets) == 0 })
		if n == 1 && !broken {
			t.Fatal("no answer was lost")
		}
	}
}

// TestUninstallKeepsData: nothing changes without a yes, nothing goes without its snapshot, and no database ever.
func TestUninstallKeepsData(t *testing.T) {
	f, s := installed(t)
	r, err := s.Uninstall(t.Context(), false, func(Removal) error { return errors.New("no") })
	says(t, err, "no")
	says(t, r.Deletes, "1 machine", "the balancer")
	says(t, r.Keeps, "as snapshots", "the network", "the bucket slipway-main-123456789012-eu-west-1-backups")
	f.with(func() { f.database = true })
	_, err = s.Uninstall(t.Context(), true, agree)
	says(t, err, "still has databases", "RDSNetworkInterface")
	f.with(func() {
		if f.snapshotState = "error"; len(f.calls) > 0 {
			t.Errorf("AWS got %q", f.calls)
		}
	})
	_, err = s.Uninstall(t.Context(), false, agree)
	says(t, err, "has failed, so nothing was deleted")
	f.with(func() { f.diskless = true })
	_, err = s.Uninstall(t.Context(), false, agree)
	says(t, err, "names no disk of machine i-1")
	f.with(func() { f.snapshotState, f.diskless = "pending", false })
	s.Timeout = 0
	_, err = s.Uninstall(t.Context(), false, agree)
	says(t, err, "still waits for the snapshot")
	f.with(func() {
		if slices.Contains(f.calls, "UpdateStack") || f.machine != "stopped" {
			t.Errorf("AWS got %q", f.calls)
		}
	})
}

// TestWhatExistsStays: other settings, and the stack of somebody else, are refused before anything changes.
func TestWhatExistsStays(t *testing.T) {
	f, s := installed(t)
	other := settings()
	other.Servers, other.NewPackage = 1, true
	_, err := s.Install(t.Context(), other)
	says(t, err, "exists with other settings", "--domain apps.example.com --servers 3")
	_, err = s.Install(t.Context(), settings())
	says(t, err, "this computer has no login")
	f.with(func() { f.foreign = true })
	_, err = s.Install(t.Context(), settings())
	says(t, err, "was not made by slipway rack install")
	_, err = s.Uninstall(t.Context(), true, agree)
	says(t, err, "was not made by slipway rack install")
	f.with(func() {
		if len(f.calls) > 0 {
			t.Errorf("AWS got %q", f.calls)
		}
	})
}

// TestNoLoginOfAnotherRackIsReplaced: not even if both are behind the same tunnel.
func TestNoLoginOfAnotherRackIsReplaced(t *testing.T) {
	f, s := installed(t)
	conf := shell.Config{Racks: map[string]client.Context{
		"main": {Addr: "tunnel.test:1", CA: "one", Token: "a"}, "shop": {Addr: "tunnel.test:1", CA: "two", Token: "b"},
	}}
	for bucket, want := range map[[2]string]string{
		{"three", "new"}: "main-2 new", {"two", "new"}: "shop new", {"two", ""}: "shop b", {"replaced", ""}: "main a",
	} {
		f.with(func() {
			f.buckets[s.files().name][trustFile], f.buckets[s.files().name][adminFile] = bucket[0], bucket[1]
		})
		if name, login, err := s.access(t.Context(), conf, "tunnel.test:1"); err != nil || name+" "+login.Token != want {
			t.Errorf("with %q in the bucket: %s %s, %v; want %s", bucket, name, login.Token, err, want)
		}
	}
}

// TestTheHookOutlivesTheSnapshots: without the hook, AWS ends a node that waits for it, with its disk.
func TestTheHookOutlivesTheSnapshots(t *testing.T) {
	for deleteData, want := range map[bool]string{
		false: "CreateSnapshot DeleteLifecycleHook UpdateStack", true: "DeleteLifecycleHook DeleteStack",
	} {
		f, s := installed(t)
		if _, err := s.Uninstall(t.Context(), deleteData, agree); err != nil {
			t.Fatal(err)
		}
		f.with(func() { says(t, f.calls, want) })
	}
}

// TestWrongSettings: each names its flag, and AWS gets nothing.
func TestWrongSettings(t *testing.T) {
	f, s, _ := start(t)
	for want, change := range map[string]func(*Settings){
		"--domain":                        func(set *Settings) { set.Domain = "a.example'; reboot" },
		"--servers is 1, 3 or 5":          func(set *Settings) { set.Servers = 2 },
		"--admins":                        func(set *Settings) { set.Admins = "203.0.113.7/24" },
		"--ssh-key":                       func(set *Settings) { set.SSHKey = `a"b` },
		"--min-nodes 3":                   func(set *Settings) { set.MinNodes = 3 },
		"AWS has no instance type t9.big": func(set *Settings) { set.NodeType = "t9.big" },
		"choose one architecture":         func(set *Settings) { set.NodeType = "m7g.large" },
		"no package": func(set *Settings) {
			set.Package = func(string) ([]byte, error) { return nil, errors.New("no package") }
		},
	} {
		set := settings()
		change(set)
		err := set.Check()
		if err == nil {
			_, err = s.Install(t.Context(), set)
		}
		says(t, err, want)
	}
	_, err := s.Uninstall(t.Context(), false, agree)
	says(t, err, "has no rack main in eu-west-1")
	f.with(func() {
		if len(f.calls) > 0 {
			t.Errorf("AWS got %q", f.calls)
		}
	})
}

// TestTheWildcardRecord: a new stack has an alias under the logical ID of the old CNAME, so that CloudFormation would change
// the record in place. The command tells the truth about a stack that still has the CNAME.
func TestTheWildcardRecord(t *testing.T) {
	_, s, _ := start(t)
	set := settings()
	set.HostedZone = "Z1"
	text, err := s.Template(t.Context(), set)
	var template struct {
		Resources map[string]struct {
			Properties struct {
				Type        string               `yaml:"Type"`
				TTL         string               `yaml:"TTL"`
				AliasTarget map[string]yaml.Node `yaml:"AliasTarget"`
			} `yaml:"Properties"`
		} `yaml:"Resources"`
		Outputs map[string]map[string]yaml.Node `yaml:"Outputs"`
	}
	if err != nil || yaml.Unmarshal([]byte(text), &template) != nil {
		t.Fatalf("%v: %s", err, text)
	}
	if r := template.Resources["Record"].Properties; r.Type != "A" || r.TTL != "" || len(r.AliasTarget) != 3 {
		t.Errorf("the record is %+v", r)
	}
	var old, current status
	current.Outputs = append(current.Outputs,
		struct{ OutputKey, OutputValue string }{"RecordType", template.Outputs["RecordType"]["Value"].Value})
	told := func(set *Settings, st status) string {
		return Installed{Domain: set.Domain, Balancer: "lb.example.com", Record: recordOf(set, st)}.DNS()
	}
	says(t, told(set, current), "has this record:\n  *.apps.example.com.  A  alias to lb.example.com.")
	says(t, told(set, old), "has this record:\n  *.apps.example.com.  CNAME  lb.example.com.")
	says(t, told(settings(), old), "Create this", "A  alias to lb.example.com.", "CNAME  lb.example.com.")
}
