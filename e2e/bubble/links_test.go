package bubble

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/raftstore/state"
)

// linked is an app that uses the database of another one. It has the current names of both.
type linked struct {
	s           *ledgerApp
	owner, user api.AppName
	first       api.ReleaseID // the user's first release with the link
}

const (
	onlyDatabase = "resources: {main: {type: postgres}}\n"
	variableUser = "services: {web: {image: app, port: 3000, environment: [MAIN_URL=]}}"
	databaseUser = onlyDatabase + "services: {web: {image: app, port: 3000, resources: [main]}}"
)

// withLink runs a test on an owner with a manifest, and a user that has the URL of its database.
func withLink(t *testing.T, owner string, images []string, test func(l *linked)) {
	inBubbleWith(t, func(r *rack) { r.ledger = newLedger() }, func(r *rack) {
		m := newMachine(r, "n1")
		m.startAgent()
		defer m.shutDown()
		l := &linked{s: &ledgerApp{rack: r}, owner: "main", user: "crm"}
		r.must(r.CreateApp(r.ctx, l.owner))
		r.deployImages(l.owner, owner, images...)
		l.first = l.deployUser(l.user, l.url())
		test(l)
	})
}

func (l *linked) deployUser(app api.AppName, url string) api.ReleaseID {
	s := l.s
	s.must(s.CreateApp(s.ctx, app))
	s.must(s.SetEnv(s.ctx, app, client.EnvChange{Set: map[string]string{"MAIN_URL": url}}))
	s.deployImages(app, databaseUser, "web")
	a, err := s.App(s.ctx, app)
	s.must(a, err)
	return a.Release
}

// url returns the URL that leads to the database now.
func (l *linked) url() string {
	all, err := l.s.Resources(l.s.ctx, l.owner)
	l.s.must(all, err)
	return all[0].URLOf(l.owner)
}

// givenTo returns the URLs that the running processes of an app have, joined.
func (l *linked) givenTo(app api.AppName) (urls string) {
	l.s.ledger.with(func() {
		for _, c := range l.s.ledger.containers {
			if c.App == app && c.runs() {
				urls += c.Env["MAIN_URL"]
			}
		}
	})
	return urls
}

// connects fails the test unless the user's only copy has the current URL.
func (l *linked) connects(after string) {
	l.s.t.Helper()
	time.Sleep(time.Minute) // virtual time, for restarts
	if got, want := l.givenTo(l.user), l.url(); got != want {
		l.s.t.Fatalf("after %s, %s has %s, want %s", after, l.user, got, want)
	}
}

func (l *linked) rename(app *api.AppName) {
	l.s.renameApp(*app, *app+"x")
	*app += "x"
	l.s.statusIs(*app, "running")
}

func (l *linked) do(step string) {
	s := l.s
	switch step {
	case "password":
		r, err := s.ChangePassword(s.ctx, l.owner, "main", "")
		s.must(r, err)
		s.awaitDone(s.Operation(s.ctx, l.owner, state.PasswordID(&r)))
	case "rename-user":
		l.rename(&l.user)
	case "rename-owner":
		l.rename(&l.owner)
	case "rollback":
		succeeded(s.rack, s.set(l.user, map[string]string{"NOW": time.Now().String()}))
		l.connects("a new release")
		s.rollBack(l.user, string(l.first))
	case "take-name":
		succeeded(s.rack, s.deploy("main", databaseUser))
	case "rename-while-deleted":
		s.remove(l.user)
		l.rename(&l.owner)
		s.types("slipway apps undelete " + string(l.user))
	case "delete":
		s.remove(l.user)
	case "begin-delete":
		s.must(nil, s.DeleteApp(s.ctx, l.user))
	case "undelete":
		s.types("slipway apps undelete " + string(l.user))
	case "undelete-owner":
		s.remove(l.owner)
		s.types("slipway apps undelete " + string(l.owner))
	case "stop", "start":
		s.types(fmt.Sprintf("slipway apps %s %s --wait", step, l.user))
	case "unlink":
		s.types(fmt.Sprintf("slipway rack resources unlink %s --promote -a %s", l.owner, l.user))
	case "link":
		s.types(fmt.Sprintf("slipway rack resources link %s --promote -a %s", l.owner, l.user))
	case "back":
		s.rollBack(l.user, string(l.first))
	default:
		s.t.Fatalf("there is no step %s", step)
	}
}

func TestALinkFollowsItsResource(t *testing.T) {
	for _, order := range []string{
		"password rename-user password rollback rename-owner password",
		"rename-owner take-name rollback password rename-owner rename-user rollback",
		"rename-user password rename-user rename-while-deleted take-name rollback",
	} {
		t.Run(order, func(t *testing.T) {
			withLink(t, databaseUser, []string{"web", "resource-main"}, func(l *linked) {
				for step := range strings.FieldsSeq(order) {
					l.do(step)
					l.connects(step)
				}
			})
		})
	}
}

// A link that is made after a rename means the app that has the name then.
func TestALinkToTheNextAppWithAName(t *testing.T) {
	withLink(t, databaseUser, []string{"web", "resource-main"}, func(l *linked) {
		l.do("rename-owner")
		l.do("take-name")
		_, err := l.s.tries("slipway apps clone crm --name staging")
		l.s.mentions("the refusal of a clone", fmt.Sprint(err), "MAIN_URL")
		l.owner = "main"
		succeeded(l.s.rack, l.s.set(l.user, map[string]string{"MAIN_URL": l.url()}))
		l.connects("the new link")
		l.owner = "mainx"
		l.s.rollBack(l.user, string(l.first))
		l.connects("a rollback")
	})
}

func TestTheOldNameOfAUserGrantsNoPassword(t *testing.T) {
	withLink(t, onlyDatabase, []string{"resource-main"}, func(l *linked) {
		old := l.url()
		l.do("password")
		l.do("rename-user")
		l.connects("its rename")
		l.deployUser("crm", old)
		if got := l.givenTo("crm"); got != old {
			t.Errorf("a new app with the old name and the old password gets %s", got)
		}
		l.user = "crm"
		l.s.types("slipway rack resources link main --promote -a crm")
		l.connects("linking again")
	})
}

// withVariableUser runs a test on a shared database, and on a user that also runs without it.
func withVariableUser(t *testing.T, test func(l *linked)) {
	withLink(t, onlyDatabase, []string{"resource-main"}, func(l *linked) {
		s := l.s
		s.remove(l.user)
		l.user = "blog"
		s.must(s.CreateApp(s.ctx, l.user))
		s.must(s.SetEnv(s.ctx, l.user, client.EnvChange{Set: map[string]string{"MAIN_URL": l.url()}}))
		s.deployImages(l.user, variableUser, "web")
		a, err := s.App(s.ctx, l.user)
		s.must(a, err)
		l.first = a.Release
		test(l)
	})
}

func (l *linked) doAll(steps string) {
	for step := range strings.FieldsSeq(steps) {
		l.do(step)
	}
}

func TestAReleaseComesBackWithTheCurrentPassword(t *testing.T) {
	for _, order := range []string{
		"delete password undelete",
		"begin-delete password undelete",
		"password delete password password undelete back",
		"rename-user delete password rename-owner undelete password",
		"delete password undelete-owner undelete",
		"stop password password start",
		"stop delete password undelete start",
		"unlink password link back",
		"password unlink password password link back password back",
	} {
		t.Run(order, func(t *testing.T) {
			withVariableUser(t, func(l *linked) {
				l.doAll(order)
				l.connects("all steps")
			})
		})
	}
}

// Unlinking an app and changing the password takes its access away, and no old release brings that back.
func TestAnUnlinkedAppDoesNotRollBackToItsOldPassword(t *testing.T) {
	for _, order := range []string{"unlink password", "unlink delete password undelete"} {
		t.Run(order, func(t *testing.T) {
			withVariableUser(t, func(l *linked) {
				l.doAll(order)
				_, err := l.s.tries(fmt.Sprintf("slipway rollback %s -a blog", l.first))
				l.s.mentions("the refusal", err, "slipway rack resources link main -a blog")
				l.s.types(fmt.Sprintf("slipway rollback %s --code-only -a blog", l.first))
				if got := l.givenTo(l.user); got != "" {
					t.Errorf("the unlinked app has %s", got)
				}
				l.s.types("slipway rack resources link main -a blog")
				l.do("back")
				l.connects("following the advice")
			})
		})
	}
}

func TestTheNameOfADeletedUserGrantsNoPassword(t *testing.T) {
	withLink(t, onlyDatabase, []string{"resource-main"}, func(l *linked) {
		old := l.url()
		l.doAll("delete password")
		first := l.deployUser("crm", old)
		succeeded(l.s.rack, l.s.set("crm", map[string]string{"OTHER": "1"}))
		l.s.rollBack("crm", string(first)) // it is locked out either way, so the rollback is allowed
		if got := l.givenTo("crm"); got != old {
			t.Errorf("a new app with the old name and the old password gets %s", got)
		}
	})
}
