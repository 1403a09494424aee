package real

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"
)

func TestWordPress(t *testing.T) {
	t.Parallel()
	blog := start(t, "wordpress", "mariadb")
	oldest, newest := versions(blog.Test, "wordpress")
	blog.deploy("WORDPRESS_VERSION=" + oldest)

	const password = "a horse, a battery and a staple"
	blog.open("/").submit("weblog_title", fields{
		"weblog_title": "Harbour notes", "user_name": "admin", "admin_email": "admin@example.com",
		"admin_password": password, "admin_password2": password, "blog_public": "0",
	}).shows("WordPress has been installed")
	blog.open("/wp-login.php").submit("log", fields{"log": "admin", "pwd": password}).shows("Dashboard")

	const title, later = "Möwen über dem Hafen", "Published by the timer"
	post := writePost(blog, title, time.Now())
	scheduled := writePost(blog, later, time.Now().Add(70*time.Second)) // within a minute, it would appear at once
	reader := visit(blog.Test, blog.name)
	if p, err := reader.try(scheduled); err != nil || p.status != http.StatusNotFound {
		t.Fatalf("a post of the future: %v, %s", err, p)
	}
	picture := photo(t)
	blog.open("/wp-admin/media-new.php?browser-uploader").
		submit("async-upload", fields{"html-upload": "Upload"}, upload{"async-upload", "boat.png", picture})
	uploaded := blog.open("/wp-admin/upload.php?mode=list").find(`"(https://[^"]*/boat\.png)"`)

	blog.upgrade("WORDPRESS_VERSION="+newest, map[string]string{post: title, uploaded: string(picture)})
	version, _, _ := strings.Cut(newest, "+")
	reader.open("/").shows(`content="WordPress ` + version + `"`)

	blog.Await("post that the timer publishes", time.Minute, func() (string, bool) {
		time.Sleep(time.Second) // polls: a page takes much processor time
		p, err := reader.try(scheduled)
		return fmt.Sprint(err, p), err == nil && strings.Contains(p.text, later)
	})

	blog.restores(post, title, func() {
		id := strings.TrimPrefix(post, "/?p=")
		blog.open(blog.open("/wp-admin/edit.php").find(`href="([^"]*post=` + id + `&[^"]*action=trash[^"]*)"`))
	})
	reader.open(uploaded).shows(string(picture))
	latest := writePost(blog, "After the restore", time.Now())
	blog.isWell()

	blog.typed("volumes", "backup")
	blog.typed("resources", "backup", "database")
	blog.comesBack()
	reader.open(latest).shows("After the restore")
	reader.open(post).shows(title)
	reader.open(scheduled).shows(later)
	reader.open(uploaded).shows(string(picture))
	writePost(blog, "Back from the bucket", time.Now())
	blog.isWell()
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
