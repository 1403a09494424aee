package bubble

import (
	"net/url"
	"testing"
)

// TestConvoxKeepsIgnoredSecretsOutOfImages: an archive has no repository, so only its .gitignore shows that a file is
// not tracked.
func TestConvoxKeepsIgnoredSecretsOutOfImages(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		r.must(r.CreateApp(r.ctx, "shop"))
		c := newConvox(r)
		defer c.http.CloseIdleConnections()
		files := map[string]string{"convox.yml": "services: {web: {build: ., port: 3000}}", ".env": "KEY=hunter22\n",
			"Dockerfile": "FROM base\nCOPY . /w/\n"}
		build := func(status int, want string) {
			c.expect(ask{row: "POST /apps/{app}/objects/{key...}", path: "/apps/shop/objects/tmp/a.tgz", body: tgz(files),
				want: `"url":"([^"]+)"`, learn: "url"})
			c.expect(ask{row: "POST /apps/{app}/builds", path: "/apps/shop/builds", form: url.Values{"url": {"{url}"}},
				status: status, want: want})
		}
		build(200, `"id":"\w+"`)
		files[".gitignore"] = ".env\n"
		build(400, "add the line .env at the end of .dockerignore")
		files[".dockerignore"] = "!.env\n"
		build(200, `"id":"\w+"`)
	})
}
