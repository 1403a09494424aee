package state

import (
	"bytes"
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
)

// oldName is the name of the app that is renamed. No other text in the state contains it.
const oldName api.AppName = "former"

// mayKeepOldName has the places in the state that may have an app's old name after a rename, each with its reason.
var mayKeepOldName = map[string]string{
	"apps.Volumes":                                       "the directory on the nodes is not renamed, and is the app's ID",
	"apps.Folder":                                        "the folder in the secret store is not renamed",
	"deletedApps.App.Folder":                             "the folder in the secret store is not renamed",
	"backups.File":                                       "the file in the bucket is not renamed",
	"volumes.Password.Users":                             "an ID, which no later app gets",
	"deletedApps.Volumes.Password.Users":                 "an ID, which no later app gets",
	"services.Seen.KeptUnder":                            "the directory with the strays is not renamed",
	"deletedApps.Services.Seen.KeptUnder":                "the directory with the strays is not renamed",
	"volumes.Restore.Files.Rescue.KeptUnder":             "the directory with the strays is not renamed",
	"deletedApps.Volumes.Restore.Files.Rescue.KeptUnder": "the directory with the strays is not renamed",
	"releases.Release.Links.Host":                        "the text that the link replaces",
	"releasesOf.Links.Host":                              "the text that the link replaces",
	"deletedApps.Releases.Links.Host":                    "the text that the link replaces",
	"audit":                                              "events say what happened under the name at that time",
	"history":                                            "events say what happened under the name at that time",
	"outbox.App":                                         "a message to a channel of the rack or a team is already written",
	"incidents.App":                                      "it ends under the name under which the channel was told",
	"proposals.Proposal.WhatIf":                          "a forecast that was shown to the approver, and decides nothing",
	"nodes.Disk.Oversized.App":                           "the node's own report, which it replaces",
	"nodeByID.Disk.Oversized.App":                        "the node's own report, which it replaces",
	"fleets.Like.Disk.Oversized.App":                     "only the size of this sample node is read",
	"clouds":                                             "an app with anything at AWS cannot be renamed, so these are an earlier app's",
	"builds.Services.Allow":                              "only the list in a release opens a service",
	"buildsOf.Services.Allow":                            "only the list in a release opens a service",
	"deletedApps.Builds.Services.Allow":                  "only the list in a release opens a service",
	"jobs.Runs.Allow":                                    "only the list in a release opens a service",
	"jobs.Stranded.App":                                  "a task is in the app of its job, and renaming that app forgets it",
}

// mention sets each app name in a value to oldName, also in optional parts. It reports whether there is any. So a field
// that is added to a record is part of this test at once.
func mention(v reflect.Value, above ...reflect.Type) (found bool) {
	t := v.Type()
	if slices.Contains(above, t) {
		return false
	}
	above = append(above, t)
	switch t.Kind() {
	case reflect.String:
		if found = t == reflect.TypeFor[api.AppName](); found {
			v.SetString(string(oldName))
		}
	case reflect.Struct:
		for i := range t.NumField() {
			found = (t.Field(i).IsExported() || t.Field(i).Anonymous) && mention(v.Field(i), above...) || found
		}
	case reflect.Pointer:
		one := reflect.New(t.Elem())
		if found = mention(one.Elem(), above...); found {
			v.Set(one)
		}
	case reflect.Slice:
		list := reflect.MakeSlice(t, 1, 1)
		if found = mention(list.Index(0), above...); found {
			v.Set(list)
		}
	case reflect.Map:
		key, value := reflect.New(t.Key()).Elem(), reflect.New(t.Elem()).Elem()
		if found = anyOf(mention(key, above...), mention(value, above...)); found {
			v.Set(reflect.MakeMap(t))
			v.SetMapIndex(key, value)
		}
	}
	return found
}

// sample returns a record that mentions oldName wherever it can. adjust makes it one that a rack could have.
func sample[T any](table, key string, adjust ...func(*T)) snapshotRecord {
	record := new(T)
	mention(reflect.ValueOf(record).Elem())
	for _, f := range adjust {
		f(record)
	}
	value, err := json.Marshal(record)
	if err != nil {
		panic(err)
	}
	return snapshotRecord{Table: table, Key: key, Value: value}
}

// samplesOfApp returns a record of each kind that belongs to an app. id is the ID of each.
func samplesOfApp(app api.AppName, id string) []snapshotRecord {
	name := string(app)
	web := api.ServiceKey{App: app, Service: "web"}
	channel := api.ChannelKey{App: app, Name: "chat"}
	return []snapshotRecord{
		sample("app", "", func(a *api.App) {
			a.Name, a.Team, a.Release = app, "red", api.ReleaseID("active-"+id)
			a.Pipeline, a.Preview, a.Rename = nil, nil, nil // with these, the rename is refused
			if app == oldName {
				a.Origin = ""
			}
		}),
		sample("build", "", func(b *api.Build) {
			b.App, b.ID, b.Status = app, api.BuildID(id), api.BuildComplete
			b.Images = map[api.ServiceName]api.Image{"web": {Repository: name}}
		}),
		sample("release", "", func(r *api.Release) { r.App, r.ID = app, api.ReleaseID(id) }),
		sample("release", "", func(r *api.Release) {
			*r = api.Release{App: app, ID: api.ReleaseID("active-" + id), Number: 1, Stopped: true, Services: []api.ServiceSpec{
				{Name: "resource-db", Resource: "postgres", Volumes: []api.Volume{{Name: "data", Path: "/data"}}},
			}}
		}),
		sample("deployment", "", func(d *api.Deployment) {
			d.App, d.ID, d.Status = app, api.DeploymentID(id), api.DeploySucceeded
		}),
		sample("proposal", "", func(p *Proposal) { p.App = app }),
		sample("service", "", func(s *api.Service) {
			s.Key = web
			s.Seen = map[api.ProcessID]*api.Seen{api.ProcessID(id): {Strays: []api.Stray{{Path: "/uploads"}}}}
		}),
		sample("process", "", func(p *api.Process) {
			p.App, p.Service, p.ID, p.Kind = app, web.Service, api.ProcessID(id), api.KindService
			p.Observed.State = api.StateExited
		}),
		sample("routes", name, func(r *appRoutes) { r.Routes[0].Key, r.Routes[0].Verifier.Key = web, web }),
		sample("domain", name+"/"+id, func(d *AddedDomain) { d.App, d.Host = app, id }),
		sample("git_connection", name, func(g *GitConnection) { g.App = app }),
		sample("git_run", gitRunKey(app, 0), func(r *api.GitRun) { r.App, r.Target = app, app }),
		sample("pull", pullKey(app, 0), func(p *Pull) { p.App = app }),
		sample("drain", id, func(d *LogDrain) { d.App, d.Name = app, id }),
		sample("channel", channelKey(channel), func(c *Channel) { c.ChannelKey = channel }),
		sample[Incident]("incident", channelKey(channel)+id),
		sample[api.Message]("outbox", channelKey(channel)+id),
		sample("silence", name+"/", func(s *api.Silence) { s.App = app }),
		sample("firing", name+"/", func(f *Firing) { f.App = app }),
		sample("timer", "", func(t *Timer) { t.App = app }),
		sample("job", "", func(j *Job) { j.App, j.ID, j.Key, j.Status = app, api.JobID(id), id, api.JobSucceeded }),
		sample("backup", "", func(b *api.Backup) { b.App, b.Elsewhere = app, "s3://backups" }),
		sample("volume", "", func(r *api.VolumeRecord) {
			r.App, r.Restore.Status, r.Password.Phase = app, api.RestoreDone, api.PasswordDone
			r.Service, r.Resource, r.Slot = "resource-db", "postgres", 1
		}),
	}
}

// samplesOfRack returns a record of each kind that belongs to no app.
func samplesOfRack(s *story) []snapshotRecord {
	return []snapshotRecord{
		sample("departed", "gone.1", func(d *DeletedApp) {
			d.ID, d.App.Rename, d.Channels[0].Proposals = "gone.1", nil, nil // a restored app has neither
			for _, owner := range []*api.AppName{&d.App.Name, &d.Releases[0].App, &d.Builds[0].App, &d.Services[0].Key.App,
				&d.Rescuable[0].App,
				&d.VolumeProcesses[0].App, &d.Backups[0].App, &d.Domains[0].App, &d.Channels[0].App, &d.Volumes[0].App,
				&d.Deployments[0].App} {
				*owner = "gone"
			}
		}),
		sample("cloud", theCloud, func(c *Cloud) { c.Resources[0].Born, c.Values[0].Born = s.now, s.now }),
		sample("clone", "", func(c *Clone) { c.Ended = s.now }),
		sample("host", hostKey("www.test"), func(h *Host) { h.Name = "www.test" }),
		sample[Shared]("shared", "/"), sample[Recovery]("recovery", theRecovery),
		sample[api.Event]("audit", "1"), sample[api.Event]("history", "2"),
		sample[api.Team]("team", "red"), sample[bool]("was_active", ""), sample[api.Node]("node", ""),
		sample[api.Pool]("pool", ""), sample[Fleet]("fleet", ""), sample[Token]("token", ""), sample[Pass]("pass", ""),
		sample[LoginProvider]("login_provider", ""), sample[LoginRule]("login_rule", ""), sample[Person]("person", ""),
		sample[time.Time]("device_login", ""), sample[Removal]("removed", ""),
		sample("server", "", func(s *api.Server) { s.Formats = Formats() }),
		sample[Authority]("authority", ""), sample[Holding]("holding", ""), sample[Registry]("registry", ""),
		sample[Certificate]("certificate", ""), sample[challenges]("challenge", ""), sample[Certifier]("certifier", ""),
		sample[DNSProvider]("dns_provider", ""), sample[api.DNSName]("dns_name", ""),
		sample[api.FloatingAddress]("floating", ""), sample[TicketKeys]("ticket_keys", ""), sample[GitHost]("git_host", ""),
		sample[Outcome]("request", ""), sample[api.Queue]("queue", ""), sample[BackupStore]("backup_store", ""),
		sample[Leftover]("leftover", ""),
	}
}

// fullState returns a state in which each table has records.
func fullState(t *testing.T, format uint32) *story {
	s := newStory(t, format)
	samples := slices.Concat(samplesOfApp(oldName, "one"), samplesOfApp("other", "two"), samplesOfRack(s))
	snapshot := bytes.NewBufferString(snapshotOf(t, s.View()))
	for _, table := range new(change).stored() {
		if !slices.ContainsFunc(samples, func(r snapshotRecord) bool { return r.Table == table.name }) {
			t.Errorf("the table %s has no sample; add one to samplesOfApp or samplesOfRack", table.name)
		}
	}
	for _, record := range samples {
		if err := json.NewEncoder(snapshot).Encode(record); err != nil {
			t.Fatal(err)
		}
	}
	var err error
	if s.State, err = Decode(snapshot); err != nil {
		t.Fatal(err)
	}
	return s
}

func snapshotOf(t *testing.T, v *View) string {
	var b strings.Builder
	if err := v.Encode(&b); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

// findOldName adds the paths of all texts that contain oldName: in records, keys and indexes. The paths leave out the
// inner fields of containers.
func findOldName(v reflect.Value, path string, found map[string]bool) {
	switch v.Kind() {
	case reflect.String:
		if strings.Contains(v.String(), string(oldName)) {
			found[path[1:]] = true
		}
	case reflect.Pointer, reflect.Interface:
		findOldName(v.Elem(), path, found)
	case reflect.Slice, reflect.Array:
		for i := range v.Len() {
			findOldName(v.Index(i), path, found)
		}
	case reflect.Map:
		for key, value := range v.Seq2() {
			findOldName(key, path, found)
			findOldName(value, path, found)
		}
	case reflect.Struct:
		for i := range v.NumField() {
			below := path
			if f := v.Type().Field(i); f.IsExported() || path == "" {
				below += "." + f.Name
			}
			findOldName(v.Field(i), below, found)
		}
	}
}

// renameFull renames the app of a fullState, and returns where the old name is left.
func (s *story) renameFull(users ...ResourceUser) map[string]bool {
	s.do("ann", BeginRename{App: oldName, Rename: api.Rename{To: "latter"}})
	s.do("ann", RenameApp{App: oldName, Builds: []api.BuildID{"one"}, Users: users})
	found := map[string]bool{}
	findOldName(reflect.ValueOf(s.View()), "", found)
	return found
}

func TestARenameLeavesNoReferenceToTheOldName(t *testing.T) {
	s := fullState(t, FormatNewest)
	before := s.View()
	snapshot := snapshotOf(t, before)
	hosts := []string{"resource-db." + string(oldName)}
	found := s.renameFull(ResourceUser{App: "other", Hosts: hosts}, ResourceUser{App: "gone", Hosts: hosts})
	for place := range mayKeepOldName {
		count := len(found)
		maps.DeleteFunc(found, func(path string, _ bool) bool { return strings.HasPrefix(path+".", place+".") })
		if len(found) == count {
			t.Errorf("%s does not have the old name; remove it from mayKeepOldName", place)
		}
	}
	for _, path := range slices.Sorted(maps.Keys(found)) {
		t.Errorf("%s still has the old name; update it in followReferences, or give a reason in mayKeepOldName", path)
	}
	if snapshotOf(t, before) != snapshot {
		t.Error("the rename has changed records that the view before it shares")
	}
}

// Servers of version 0.4 apply the same log until the format is raised.
func TestARenameInTheOlderFormatActsAsReleased(t *testing.T) {
	s := fullState(t, FormatV05-1)
	found := s.renameFull()
	if _, kept := s.View().Process("one"); kept || !found["volumes.Password.Apps"] || !found["clones.Origin"] {
		t.Errorf("the process is kept: %v; the old name is in %v", kept, found)
	}
}

func TestStraysSurviveRenames(t *testing.T) {
	s := fullState(t, FormatNewest)
	s.renameFull()
	s.do("ann", BeginRename{App: "latter", Rename: api.Rename{To: "last"}})
	s.do("ann", RenameApp{App: "latter", Builds: []api.BuildID{"one"}})
	s.restart()
	p, ok := s.View().Process("one")
	if !ok || p.App != "last" || len(s.View().KeptStrays(p, p.Observed.Finished)) != 1 {
		t.Fatalf("the process is %+v", p)
	}
	if under := s.View().Seen(p).KeptUnder; under != oldName {
		t.Errorf("its strays are sought under %q", under)
	}
}

// The right to a new password belongs to an app, whatever happens to names, also if version 0.4 has recorded it.
func TestAPasswordFollowsItsUsers(t *testing.T) {
	for upgradeAt := range 3 {
		s := fullState(t, FormatV05-1)
		s.create("ann", "crm")
		s.create("ann", "stranger")
		key := api.ServiceKey{App: "other", Service: "resource-db"}
		steps := []func(){
			func() { s.do("ann", BeginPassword{Key: key, Number: 1, Apps: []api.AppName{"crm"}}) },
			func() { s.renameApp("crm", "sales") },
			func() { s.renameApp("stranger", "crm") },
			func() { s.renameApp("sales", "deals") },
			func() { s.renameApp("crm", "sales") },
			func() { s.create("ann", "crm") },
		}
		for i, want := range []api.AppName{"crm", "sales", "sales", "deals", "deals", "deals"} {
			if i == upgradeAt {
				s.do("ann", RaiseFormat{To: FormatV05})
			}
			steps[i]()
			for a := range s.View().Apps() {
				gets := slices.Contains(slices.Collect(s.View().PasswordsFor(a)), s.View().Volumes("other")[0])
				if a.Name != key.App && gets != (a.Name == want) {
					t.Errorf("upgrade before step %d: after step %d, %s gets the password: %v", upgradeAt, i, a.Name, gets)
				}
			}
		}
	}
}
