package bubble

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/cmd/slipway/commands"
	cli "slipway/cmd/slipway/shell"
	"slipway/e2e/awsfake"
)

// types runs a command line of the CLI, which has to succeed and to print some texts.
func (r *rack) types(line string, texts ...string) {
	r.t.Helper()
	out, err := r.tries(line)
	if err != nil {
		r.t.Fatalf("%s: %v", line, err)
	}
	for _, text := range texts {
		if !strings.Contains(out, text) {
			r.t.Errorf("%s does not print %q", line, text)
		}
	}
}

// tries runs a command line of the CLI, and returns what it has printed.
func (r *rack) tries(line string) (string, error) {
	r.t.Helper()
	return r.triesWith(line, "")
}

// triesWith is tries with a standard input.
func (r *rack) triesWith(line, input string) (string, error) {
	r.t.Helper()
	var out strings.Builder
	s := cli.New(strings.NewReader(input), &out, &out, nil)
	s.Rack = r.Client
	root := &cobra.Command{Use: "slipway", SilenceErrors: true, SilenceUsage: true}
	root.PersistentFlags().StringVarP(&s.AppFlag, "app", "a", "", "")
	root.AddCommand(commands.New(s).All()...)
	s.AddTimeout(root)
	cli.AddRemoveAliases(root)
	root.SetArgs(strings.Fields(line)[1:])
	ctx, cancel := context.WithTimeout(r.ctx, 10*time.Minute) // a command that follows something would never end
	defer cancel()
	err := errors.Join(s.Execute(ctx, root), ctx.Err())
	r.t.Logf("$ %s\n%s", line, &out)
	return out.String(), err
}

// troublesUntil returns the list of troubles when a condition holds for it.
func (r *rack) troublesUntil(what string, ok func([]api.Trouble) bool) []api.Trouble {
	r.t.Helper()
	for began := time.Now(); ; time.Sleep(5 * time.Second) { // virtual time
		list, err := r.Troubles(r.ctx, "")
		if r.must(nil, err); ok(list) {
			return list
		}
		if time.Since(began) > 30*time.Minute {
			r.t.Fatalf("no %s; the troubles are %+v\n%s", what, list, r.picture())
		}
	}
}

// trouble waits for a trouble in a state, whose key begins with a text.
func (r *rack) trouble(key, state string) api.Trouble {
	r.t.Helper()
	is := func(t api.Trouble) bool { return strings.HasPrefix(t.Key, key) && t.State == state }
	list := r.troublesUntil(key+" "+state, func(list []api.Trouble) bool { return slices.ContainsFunc(list, is) })
	return list[slices.IndexFunc(list, is)]
}

// fine waits until nothing is wrong.
func (r *rack) fine() {
	r.t.Helper()
	r.troublesUntil("end of the troubles", func(list []api.Trouble) bool { return len(list) == 0 })
}

// commandIn returns the command line at the end of a sentence.
func (r *rack) commandIn(text string) string {
	r.t.Helper()
	_, words, ok := strings.Cut(text, ": slipway ")
	if !ok {
		r.t.Fatalf("no command in %q", text)
	}
	return "slipway " + words
}

// TestAdviceAboutANodeThatIsAway: its trouble ends when its machine starts, and when it is removed. Then no command
// asks for logs that went with it.
func TestAdviceAboutANodeThatIsAway(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		succeeded(r, r.deploy("shop", bare(2, "")))
		m := r.machines["n1"]
		m.powerOff()
		r.types(r.trouble("node/n1", "away").Next[0], "unreachable")
		m.powerOn()
		r.fine()
		m.powerOff()
		r.types(r.commandIn(r.trouble("node/n1", "away").Advice) + " --yes")
		down := r.troublesUntil("end of the node", func(list []api.Trouble) bool { return len(list) == 1 })[0]
		for _, line := range down.Next {
			r.types(line, "node")
		}
		if strings.Contains(strings.Join(down.Next, "\n"), "slipway logs") {
			t.Errorf("the commands are %q", down.Next)
		}
	})
}

// TestAdviceAboutDeployments: the next command shows why a release or its hook has failed.
func TestAdviceAboutDeployments(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		succeeded(r, r.deploy("shop", manifest(1, "")))
		r.set("shop", map[string]string{"MODE": "crash"})
		r.types(r.trouble("deployment/shop", "failed").Next[0], "code 3", "panic: no database")
		succeeded(r, r.set("shop", map[string]string{"MODE": ""}))
		r.fine()

		r.deploy("shop", manifest(1, "    hooks: {after-promote: [notify, exit, '4']}\n"))
		r.types(r.trouble("deployment/shop", "failed").Next[0], "notify leaves with 4")
		succeeded(r, r.deploy("shop", manifest(1, "")))
		r.fine()
	})
}

// TestAdviceAboutACertificateOfTheRack: an imported one for the domain of the rack expires, and the next one is imported.
func TestAdviceAboutACertificateOfTheRack(t *testing.T) {
	file := filepath.Join(t.TempDir(), "next.pem")
	inBubble(t, nil, func(r *rack) {
		const host = "*.shop.rack.test"
		r.importCertificate(host, 6*time.Minute)
		r.types(r.trouble("certificate/"+host, "expiring").Next[0], "import the next one")
		expired := r.trouble("certificate/"+host, "expired")
		r.types(expired.Next[0], "expired; import the new one")
		r.must(nil, os.WriteFile(file, r.certificate(host, 24*time.Hour), 0o600))
		r.types(strings.Replace(r.commandIn(expired.Advice), "FILE", file, 1))
		r.fine()
	})
}

// deny lets AWS refuse the actions that begin with a text.
func (r *rack) deny(actions string) {
	r.cloud.SetFault(func(action string) awsfake.Fault {
		if strings.HasPrefix(action, actions) {
			return awsfake.Denied
		}
		return awsfake.None
	})
}

// TestAdviceAboutResourcesAtAWS: the next commands show what is wrong with a database, also after its app was deleted.
func TestAdviceAboutResourcesAtAWS(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		r.must(r.SetAWS(r.ctx, account, awsfake.SecretKey))
		deploys := func(options string) {
			succeeded(r, r.deploy("shop", atAWS("db: {type: rds-postgres, options: {"+options+"}}")))
		}
		deploys("")
		id := r.cloud.Names()[0]
		deploys("parameterGroupName: tuned")
		r.types(r.trouble("aws/shop", "refused").Next[0], "create the group at AWS")
		r.cloud.AddParameterGroup("tuned")
		r.fine()

		r.cloud.Set(id, map[string]string{"DBInstanceClass": "db.m6g.large"})
		r.types(r.trouble("aws/shop", "differs").Next[0], "class is db.m6g.large")
		r.cloud.Set(id, map[string]string{"DBInstanceClass": "db.t3.micro"})
		r.cloud.SetState(id, "storage-full")
		r.types(r.trouble("aws/shop", "full").Next[0], "write storage: 22 or more")
		r.cloud.SetState(id, "")
		r.fine()

		r.must(nil, r.DeleteApp(r.ctx, "shop"))
		time.Sleep(time.Minute) // virtual: its processes end
		r.deny("rds:Delete")
		r.mentions("the deletion", r.DeleteResource(r.ctx, "shop", api.ResourceName(id)), "is not deleted yet, and the rack goes on asking")
		r.types(r.trouble("aws/"+id, "refused").Next[0], id, "AccessDenied", "slipway rack aws policy")
		r.cloud.SetFault(nil)
		r.fine()
	})
}

// TestAdviceAboutAResourceThatIsGoneAtAWS: the commands in the evidence and in the advice get the app a new one.
func TestAdviceAboutAResourceThatIsGoneAtAWS(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		r.must(r.SetAWS(r.ctx, account, awsfake.SecretKey))
		succeeded(r, r.deploy("shop", atAWS("jobs: {type: sqs}")))
		r.cloud.DeleteQueue(r.cloud.Names()[0])
		gone := r.trouble("aws/shop", "gone")
		r.types(gone.Next[0], "lost", "somebody has deleted it")
		r.types(r.commandIn(gone.Evidence[0]) + " --yes")
		r.await("the new queue", 10*time.Minute, func() bool { return r.resources("shop") == "jobs running" })
		r.types(r.commandIn(gone.Advice))
		r.fine()
		r.await("a process that knows the new queue", 10*time.Minute, func() bool {
			names, list := r.cloud.Names(), r.processes("shop")
			return len(names) == 1 && len(list) == 1 && list[0].Ready && strings.HasSuffix(r.variable("shop", "JOBS_URL"), names[0])
		})
	})
}

// TestAdviceAboutVariablesAtAWS: the next command names the variable that cannot be read.
func TestAdviceAboutVariablesAtAWS(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		at := account
		at.Endpoint = "http://aws.test"
		r.must(r.SetAWS(r.ctx, at, awsfake.SecretKey))
		const name = "ssm:/slipway/shop/version"
		r.cloud.SetValue(name, "two")
		succeeded(r, r.deploy("shop", manifest(1, "")))
		succeeded(r, r.set("shop", map[string]string{"VERSION": "@" + name}))
		r.cloud.SetValue(name, "")
		r.types(r.trouble("aws/shop/variables", "refused").Next[0], "VERSION keeps the last value: AWS has no parameter")
		r.cloud.SetValue(name, "two")
		r.fine()
	})
}

// TestAdviceAboutPools: the next command shows what the provider or a target group refuses.
func TestAdviceAboutPools(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		r.must(r.SetAWS(r.ctx, account, awsfake.SecretKey))
		r.cloud.SetGroup(awsfake.Group{Name: "slipway-web", Max: 3})
		r.types("slipway pools set default --min 1 --max 3 --provider aws --group slipway-web")
		r.deny("autoscaling:")
		r.types(r.trouble("pool/default", "failed").Next[0], "AccessDenied")
		r.cloud.SetFault(nil)
		r.fine()

		r.types("slipway pools set default --min 2") // the machine that AWS starts never joins
		r.types(r.trouble("pool/default", "failed").Next[0], "join")
		r.types("slipway pools set default --provider none")
		r.fine()

		r.deny("elasticloadbalancing:Register")
		r.types("slipway pools set default --target-groups " + r.cloud.AddTargetGroup("slipway-web", "ip"))
		r.types(r.trouble("pool/default", "failed").Next[0], "AccessDenied")
		r.cloud.SetFault(nil)
		r.fine()
	})
}
