package real

import (
	"strings"
	"testing"
	"time"

	"slipway/e2e/need"
)

func TestRedmine(t *testing.T) {
	need.Long(t)
	t.Parallel()
	tracker := start(t, "redmine", "postgres")
	tracker.typed("env", "set", "SECRET_KEY_BASE="+strings.Repeat("0123456789abcdef", 4))
	tracker.deploy("PLUGINS=")

	tracker.open("/login").submit("username", fields{"username": "admin", "password": "admin"}).
		submit("new_password", fields{"password": "admin", "new_password": password, "new_password_confirmation": password})
	tracker.open("/admin").submit("lang", fields{"lang": "en"}).shows("Default configuration successfully loaded")
	tracker.open("/projects/new").
		submit("project[name]", fields{"project[name]": "Harbour", "project[identifier]": "harbour"}).shows("Successful creation")

	const subject = "Möwen über dem Hafen"
	picture := photo(t)
	issue := tracker.open("/projects/harbour/issues/new").submit("issue[subject]", fields{
		"issue[subject]": subject, "issue[due_date]": time.Now().AddDate(0, 0, 2).Format(time.DateOnly),
	}, upload{"attachments[1][file]", "boat.png", picture}).shows(subject)
	uploaded := issue.find(`href="(/attachments/download/\d+/boat\.png)"`)
	assign(tracker, issue.url.Path)

	// The timer writes its mail into the volume, where the running copy finds it.
	tracker.typed("timers", "run", "reminders")
	tracker.Await("reminder", time.Minute, func() (string, bool) {
		time.Sleep(time.Second) // polls
		mail, _ := tracker.Slipway("exec", "web", "-a", tracker.name, "--", "grep", "-rh", "^Subject:", "/var/lib/redmine/default/files/mail")
		return mail, strings.Contains(mail, "1 issue(s) due in the next 7 days")
	})

	// Debian has one version of Redmine, so the new image differs by a plugin.
	tracker.upgrade("PLUGINS=redmine-plugin-custom-css", map[string]string{issue.url.Path: subject, uploaded: string(picture)})
	tracker.open("/admin/plugins").shows("Custom CSS")

	const note = "The anchor is lost"
	notes := tracker.open("/projects/harbour/news/new").
		submit("news[title]", fields{"news[title]": note, "news[description]": "Near the pier."}).find(`href="(/news/\d+)"`)
	tracker.restores(notes, note, func() {
		token := tracker.open(notes).find(`name="csrf-token" content="([^"]*)"`)
		tracker.good(tracker.read(tracker.client.PostForm(tracker.site+notes,
			map[string][]string{"_method": {"delete"}, "authenticity_token": {token}})))
	})
	tracker.open(issue.url.Path).shows(subject)
	tracker.open(uploaded).shows(string(picture))
	tracker.isWell()

	// No backup has this one. It comes back from the WAL.
	const last = "The last boat has left"
	tracker.typed("volumes", "backup")
	latest := tracker.open("/projects/harbour/issues/new").submit("issue[subject]", fields{"issue[subject]": last}).shows(last)
	tracker.comesBack("database")
	tracker.open(latest.url.Path).shows(last)
	tracker.open(issue.url.Path).shows(subject)
	tracker.open(notes).shows(note)
	tracker.open(uploaded).shows(string(picture))
	tracker.open("/projects/harbour/issues/new").submit("issue[subject]", fields{"issue[subject]": "Back"}).shows("Back")
	tracker.isWell()
}

// assign makes the administrator a member of the project, and gives them an issue.
func assign(tracker app, issue string) {
	tracker.t.Helper()
	members := tracker.open("/projects/harbour/memberships/new")
	members.submit("membership[user_ids][]", fields{
		"membership[user_ids][]": "1", "membership[role_ids][]": members.find(`name="membership\[role_ids\]\[\]" value="(\d+)"`),
	})
	tracker.open(issue+"/edit").submit("issue[subject]", fields{"issue[assigned_to_id]": "1"}).shows("Successful update")
}
