package contract

import (
	"fmt"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/internal/engines/engine"
	"slipway/internal/upstream"
)

// checks has an entry for each ability. A check writes the data that it needs, so it can run alone.
var checks = map[string]struct {
	works   func(*subject)
	command string // must be refused for a type without the ability
}{
	"console":      {(*subject).opensConsole, "resources console db"},
	"dump":         {works: (*subject).exportsAndImports},
	"prove":        {works: (*subject).provesAndRestores},
	"archive":      {(*subject).restoresToATime, "resources restore db --latest --yes"},
	"standbys":     {works: (*subject).switchesToAStandby},
	"new password": {(*subject).changesPassword, "resources password db --yes"},
	"upgrade":      {(*subject).upgrades, "resources upgrade db --version 99 --yes"},
	"TLS":          {works: (*subject).acceptsTLS},
	"pooler":       {works: (*subject).poolsConnections},
	"connections":  {works: (*subject).countsConnections},
	"activity":     {(*subject).endsASession, "resources top db"},
	"locks":        {works: (*subject).reportsLocks},
	"settings":     {works: (*subject).takesSettings},
	"own login":    {works: (*subject).takesALogin},
	"Compose":      {works: (*subject).comesFromCompose},
}

func (s *subject) refuses(command string) {
	out, code := s.Slipway(s.words(command)...)
	if code == 0 {
		s.T.Errorf("slipway %s succeeds, although the type does not declare the ability:\n%s", command, out)
	}
	s.mentions(out, "db")
}

// serves checks what every type promises: its URL works, its password is needed, and its volume keeps the data.
func (s *subject) serves() {
	s.put("first")
	s.has("first")
	if !s.engine.NoPassword {
		wrong := s.url()
		wrong.User = url.UserPassword(wrong.User.Username(), "wrong")
		s.locksOut(wrong)
	}
	if s.engine.Stores() {
		s.restart()
		s.has("first")
	}
}

func (s *subject) locksOut(at *url.URL) {
	s.T.Helper()
	if out, err := s.send(s, at, s.read); err == nil {
		s.T.Errorf("the server accepts %s: %s", at, out)
	}
}

func (s *subject) restart() {
	before := s.info().Process
	s.do("restart db")
	s.Await("a new process", time.Minute, func() (string, bool) {
		now := s.info()
		return now.Status, now.Status == "running" && now.Process != before
	})
}

func (s *subject) opensConsole() {
	s.put("typed")
	s.mentions(s.In(s.read+"\n").Must(s.words("resources console db")...), "typed")
}

func (s *subject) exportsAndImports() {
	file := filepath.Join(s.T.TempDir(), "dump")
	s.put("exported")
	s.do("resources export db --file", file)
	s.ask(s.drop)
	s.do("resources import db --yes --file", file)
	s.has("exported")
}

func (s *subject) provesAndRestores() {
	s.put("saved")
	s.mentions(s.do("resources backup db"), "proved")
	s.put("mistake")
	s.do("resources restore db --no-backup --yes")
	s.has("saved")
}

// restoresToATime goes back to a value that is only in the log, and in no base backup.
func (s *subject) restoresToATime() {
	if s.engine.Archive.KeepLog != nil && !s.official() {
		s.T.Logf("not checked: the rack does not turn on the log of %s", s.image)
		return
	}
	s.mentions(s.do("resources backup db --base"), "proved")
	s.put("logged")
	moment := time.Now().Truncate(time.Second).Add(2 * time.Second)
	time.Sleep(time.Until(moment.Add(time.Second))) // binary logs count in whole seconds
	s.put("mistake")
	s.do("resources restore db --yes --at", moment.UTC().Format(time.DateTime))
	s.has("logged")
}

func (s *subject) switchesToAStandby() {
	s.deploy(extra{resource: "options: {copies: 2}"})
	s.Await("a standby in sync", time.Minute, func() (string, bool) {
		copies := s.info().Copies
		return fmt.Sprintf("%+v", copies), copies != nil && copies.Safe
	})
	s.put("replicated")
	before := s.info().Node
	s.restart()
	if s.info().Node == before {
		s.T.Errorf("the primary is still on %s", before)
	}
	s.has("replicated")
	s.deploy(extra{})
}

func (s *subject) changesPassword() {
	s.put("guarded")
	old := s.url()
	s.do("resources password db --yes")
	s.has("guarded")
	s.locksOut(old)
}

// upgrades copies the data to the same server under another tag, so that any image can be tested by itself. The tests
// in e2e/rack cross major versions.
func (s *subject) upgrades() {
	repository, tag, err := api.SharedName(s.image)
	s.check(err)
	next := s.image + "-next"
	s.Retag(repository+":"+tag, next, map[string][]byte{"upgraded": nil})
	s.put("carried")
	s.do("resources upgrade db --yes --image", next)
	s.do("exec db", "--", "test", "-e", "/upgraded")
	s.has("carried")
}

func (s *subject) acceptsTLS() {
	if !s.official() {
		s.T.Logf("not checked: the rack gives no certificate to %s", s.image)
		return
	}
	s.put("encrypted")
	at := s.url()
	at.RawQuery = s.verified
	out, err := s.send(s, at, s.read)
	if s.verified == "" || err != nil {
		s.T.Fatalf("connect with %q: %v\n%s", s.verified, err, out)
	}
	s.mentions(out, "encrypted")
}

func (s *subject) poolsConnections() {
	s.put("pooled")
	poolerImage := upstream.DefaultImage(upstream.Pooler)
	if s.published {
		s.Mirror(poolerImage)
	} else {
		s.BaseImages("pgbouncer")
		s.Retag("library/pgbouncer", poolerImage)
	}
	s.deploy(extra{resource: "options: {pooler: true}"})
	s.mentions(s.url().Host, "resource-db-pool")
	s.has("pooled")
	s.deploy(extra{})
}

func (s *subject) countsConnections() {
	usage, err := s.Usage(s.T.Context(), s.app, s.info())
	s.check(err)
	if usage == nil || usage.Connections >= usage.ConnectionsMax {
		s.T.Errorf("the usage is %+v, want free connections", usage)
	}
}

func (s *subject) endsASession() {
	at := s.url()
	ended := make(chan error, 1)
	go func() {
		_, err := s.send(s, at, s.wait)
		ended <- err
	}()
	var found []api.DatabaseSession
	s.Await("the waiting session", time.Minute, func() (string, bool) {
		activity, err := s.Activity(s.T.Context(), s.app, s.info())
		found = slices.DeleteFunc(slices.Clone(activity.Sessions), func(session api.DatabaseSession) bool {
			return !strings.Contains(session.Query, s.waiting)
		})
		return fmt.Sprintf("%+v, %v", activity, err), len(found) == 1
	})
	s.do("resources top db --end", fmt.Sprint(found[0].ID))
	if err := <-ended; err == nil {
		s.T.Error("the session's statement ran to its end")
	}
}

func (s *subject) reportsLocks() {
	s.put("locked")
	out := s.deploy(extra{client: fmt.Sprintf("hooks: {before-promote: %q}", s.lock)}, "--rehearse")
	s.mentions(out, "notes for ")
}

func (s *subject) takesSettings() {
	s.deploy(extra{resource: "options: {settings: " + s.setting + "}"})
	s.mentions(s.ask(s.show), "4321")
}

func (s *subject) takesALogin() {
	s.app = "contract-login"
	var login []string
	for _, key := range s.engine.OwnLogin.Keys {
		login = append(login, key+": own_"+key)
	}
	s.deploy(extra{resource: "login: {" + strings.Join(login, ", ") + "}"})
	s.mentions(s.url().String(), ":own_password@")
	s.put("own")
	s.has("own")
	s.do("apps delete --yes", string(s.app))
}

// comesFromCompose connects with the host name and the password that the Compose file has.
func (s *subject) comesFromCompose() {
	if !slices.Contains(s.engine.Images, engine.Repository(s.image)) {
		s.T.Logf("not checked: in a Compose file, %s stays a service", s.image)
		return
	}
	s.app = "contract-compose"
	s.deployFile("compose.yaml", fmt.Sprintf(`services:
  db: %s
  client: {image: %q, entrypoint: [sleep, "86400"], init: true, depends_on: [db], environment: {DB_URL: %q}}
`, ComposeService(s.engine, s.image, "composed"), s.image, s.engine.URL("db", "composed")))
	s.mentions(s.info().Type, s.engine.Type)
	s.put("converted")
	s.has("converted")
	s.do("apps delete --yes", string(s.app))
}
