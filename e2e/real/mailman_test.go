package real

import (
	"fmt"
	"strings"
	"testing"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"slipway/e2e/need"
)

// sendMail is a program that hands a mail to the core, as a mail server does.
const sendMail = `import smtplib
smtplib.LMTP("mailman-core", 8024).sendmail("guest@example.org", ["crew@example.com"],
    "From: guest@example.org\r\nTo: crew@example.com\r\nSubject: Moorings\r\nMessage-ID: <1@example.org>\r\n\r\nThe tide is high.\r\n")`

func TestMailmanByCompose(t *testing.T) {
	need.Long(t)
	t.Parallel()
	lists := project{app: create(t, "mailman", "mailman-web", "postgres")}
	root := debianRoot(t, "dbconfig-no-thanks", "mailman3", "python3-django-postorius", "uwsgi-plugin-python3", "curl")
	for _, tag := range []string{"3.3.8", "3.3.8-2"} { // Debian has one version, so the images differ only by a variable
		pushImage(lists.Test, "mailman:"+tag, v1.Config{
			Entrypoint: []string{"entrypoint"}, Cmd: []string{"/usr/lib/mailman3/bin/master", "--force"},
			Env: []string{"IMAGE_TAG=" + tag, "MAILMAN_CONFIG_FILE=/etc/mailman3/mailman.cfg", "LANG=C.UTF-8"},
		}, root, binLayer(t, "testdata/images/mailman/entrypoint"))
	}
	lists.checkOut()
	lists.write("web.env", fmt.Sprintf("SECRET_KEY=%s\nADMIN_PASSWORD=%q", strings.Repeat("0123456789", 5), password))
	// The file is written for a proxy on the host, so it publishes the site only on 127.0.0.1.
	lists.write("docker-compose.override.yml", `services: {mailman-web: {ports: !override ["8000:8000"]}}`)
	t.Log(lists.typed("deploy", lists.dir))

	login := lists.open("/accounts/login/")
	style := login.find(`href="(/static/postorius/css/[^"]*)"`)
	lists.open(style) // the service setup has put it into the volume
	login.submit("login", fields{"login": "admin", "password": password})
	lists.open("/postorius/domains/new/").submit("mail_host", fields{"mail_host": "example.com"}).shows("New Domain registered")
	const list, about = "/postorius/lists/crew.example.com/", "Möwen über dem Hafen"
	lists.open("/postorius/lists/new/").submit("listname", fields{
		"listname": "crew", "mail_host": "example.com", "list_owner": "admin@example.com", "advertised": "True",
		"list_style": "legacy-default", "description": about,
	}).shows("List created")

	// The core holds the mail of a stranger: a row in the database, and its text in a file.
	lists.typed("exec", "mailman-web", "--", "python3", "-c", sendMail)
	isHeld := func() (string, bool) {
		time.Sleep(time.Second) // polls
		p, err := lists.try("/postorius/api/list/crew.example.com/held_message/1/")
		return fmt.Sprint(err, p), err == nil && strings.Contains(p.text, "The tide is high.")
	}
	lists.Await("held mail", time.Minute, isHeld)

	lists.write(".env", "TAG=3.3.8-2")
	lists.upgrade(map[string]string{style: "{"}) // the other pages need the core, which has a volume and so stops first
	if said := lists.typed("exec", "mailman-core", "--", "printenv", "IMAGE_TAG"); !strings.Contains(said, "3.3.8-2") {
		t.Errorf("the core runs the image %s", said)
	}
	lists.open(list + "held_messages").shows("Moorings")

	lists.restores(map[string]string{list: about}, func() {
		lists.open(list+"delete").submit("csrfmiddlewaretoken", nil)
		lists.typed("exec", "mailman-core", "--", "rm", "-r", "/opt/mailman/var/messages")
	})
	lists.Await("restored mail", time.Minute, isHeld)
	lists.isWell()
}
