package real

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"slipway/e2e/need"
)

func TestWordPress(t *testing.T) {
	need.Long(t)
	t.Parallel()
	blog := start(t, "wordpress", "mariadb")
	oldest, newest := versions(blog.Test, "wordpress")
	blog.deploy("WORDPRESS_VERSION=" + oldest)

	// WordPress keeps all scheduled events in one row, so a run of wp-cron.php can overwrite one that is being added.
	blog.typed("timers", "suspend", "cron")
	installWordPress(blog)

	const title, later = "Möwen über dem Hafen", "Published by the timer"
	post := writePost(blog, title, time.Now())
	scheduled := writePost(blog, later, time.Now().Add(70*time.Second)) // within a minute, it would appear at once
	blog.typed("timers", "resume", "cron")
	reader := blog.another()
	if p, err := reader.try(scheduled); err != nil || p.status != http.StatusNotFound {
		t.Fatalf("a post of the future: %v, %s", err, p)
	}
	picture := photo(t)
	uploaded := uploadMedia(blog, picture)

	blog.upgrade("WORDPRESS_VERSION="+newest, map[string]string{post: title, uploaded: string(picture)})
	version, _, _ := strings.Cut(newest, "+")
	reader.open("/").shows(`content="WordPress ` + version + `"`)

	blog.awaitPage(scheduled, later, time.Minute)

	blog.restores(post, title, func() {
		id := strings.TrimPrefix(post, "/?p=")
		blog.open(blog.open("/wp-admin/edit.php").find(`href="([^"]*post=` + id + `&[^"]*action=trash[^"]*)"`))
	})
	reader.open(uploaded).shows(string(picture))
	latest := writePost(blog, "After the restore", time.Now())
	blog.isWell()

	written := time.Now().Truncate(time.Second)
	blog.typed("volumes", "backup")
	blog.typed("resources", "backup", "database")
	blog.AwaitBucket(written) // a backup gets there after its command has ended
	blog.comesBack()
	reader.open(latest).shows("After the restore")
	reader.open(post).shows(title)
	reader.open(scheduled).shows(later)
	reader.open(uploaded).shows(string(picture))
	writePost(blog, "Back from the bucket", time.Now())
	blog.isWell()
}

func TestWordPressByCompose(t *testing.T) {
	need.Long(t)
	t.Parallel()
	blog := project{app: create(t, "wordpress", "wordpress", "mariadb")}
	pushDebian(blog.Test)
	oldest, newest := versions(blog.Test, "wordpress")
	blog.checkOut()
	const secrets = "DB_PASSWORD='pa$$ \"word\" #1'\n"
	blog.write(".env", secrets+"WORDPRESS_VERSION="+oldest)
	blog.typed("deploy", blog.dir)
	installWordPress(blog.app)

	const title, later = "Möwen über dem Hafen", "Published by cron"
	post := writePost(blog.app, title, time.Now())
	scheduled := writePost(blog.app, later, time.Now().Add(70*time.Second))
	picture := photo(t)
	uploaded := uploadMedia(blog.app, picture)
	if files := blog.typed("exec", "cron", "--", "find", "/var/lib/wordpress/wp-content/uploads"); !strings.Contains(files, "boat.png") {
		t.Errorf("cron does not see the upload:\n%s", files)
	}

	blog.write(".env", secrets+"WORDPRESS_VERSION="+newest)
	blog.upgrade(map[string]string{post: title, uploaded: string(picture)})
	version, _, _ := strings.Cut(newest, "+")
	blog.another().open("/").shows(`content="WordPress ` + version + `"`)
	blog.awaitPage(scheduled, later, 90*time.Second)

	blog.restores(map[string]string{post: title, uploaded: string(picture)}, func() {
		blog.open(blog.open("/wp-admin/edit.php").
			find(`href="([^"]*post=` + strings.TrimPrefix(post, "/?p=") + `&[^"]*action=trash[^"]*)"`))
		blog.open("/wp-admin/" + blog.open("/wp-admin/upload.php?mode=list").find(`href=['"](post\.php\?action=delete[^'"]*)`))
	})
	writePost(blog.app, "After the restore", time.Now())
	blog.isWell()
}

// installWordPress fills in the first page of a new blog, and logs in.
func installWordPress(blog app) {
	blog.t.Helper()
	blog.open("/").submit("weblog_title", fields{
		"weblog_title": "Harbour notes", "user_name": "admin", "admin_email": "admin@example.com",
		"admin_password": password, "admin_password2": password, "blog_public": "0",
	}).shows("WordPress has been installed")
	blog.open("/wp-login.php").submit("log", fields{"log": "admin", "pwd": password}).shows("Dashboard")
}

// uploadMedia adds a picture to the library, and returns its URL.
func uploadMedia(blog app, picture []byte) (url string) {
	blog.t.Helper()
	blog.open("/wp-admin/media-new.php?browser-uploader").
		submit("async-upload", fields{"html-upload": "Upload"}, upload{"async-upload", "boat.png", picture})
	return blog.open("/wp-admin/upload.php?mode=list").find(`"(https://[^"]*/boat\.png)"`)
}

// writePost writes a draft on the dashboard, publishes it for a time in the list of posts, and returns its path.
func writePost(blog app, title string, at time.Time) (path string) {
	blog.t.Helper()
	id := blog.open("/wp-admin/").submit("post_title", fields{"post_title": title, "content": "The tide is high."}).
		find(`post\.php\?post=(\d+)[^>]*` + title)
	nonce := blog.open("/wp-admin/edit.php").find(`name="_inline_edit" value="(\w+)"`)
	at = at.UTC()
	blog.good(blog.read(blog.client.PostForm(blog.site+"/wp-admin/admin-ajax.php", map[string][]string{
		"action": {"inline-save"}, "_inline_edit": {nonce}, "screen": {"edit-post"}, "post_view": {"list"},
		"post_type": {"post"}, "post_ID": {id}, "post_title": {title}, "_status": {"publish"}, "edit_date": {"true"},
		"aa": {at.Format("2006")}, "mm": {at.Format("01")}, "jj": {at.Format("02")},
		"hh": {at.Format("15")}, "mn": {at.Format("04")}, "ss": {at.Format("05")},
	}))).shows(title)
	return "/?p=" + id
}
