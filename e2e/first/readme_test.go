package first

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/crane"

	"slipway/cmd/slipwayd/images"
	"slipway/e2e/need"
	"slipway/e2e/programs"
)

const siteDockerfile = `FROM busybox
RUN mkdir /www && echo 'my own site' >/www/index.html
EXPOSE 8000
STOPSIGNAL SIGKILL
CMD ["httpd", "-f", "-p", "8000", "-h", "/www"]
`

// readmeCommands returns the commands under "Deploy your own app".
func (c *clone) readmeCommands() []string {
	c.t.Helper()
	text, err := os.ReadFile("../../README.md")
	c.check(err)
	block := regexp.MustCompile("(?s)\n## Deploy your own app\n.*?```sh\n(.*?)\n```").FindSubmatch(text)
	if block == nil {
		c.t.Fatal("the README has no commands under Deploy your own app")
	}
	return strings.Split(string(block[1]), "\n")
}

// downloadPackages gives make up what it would download from Debian, because the host reaches no server at all.
func (c *clone) downloadPackages(names ...string) {
	c.t.Helper()
	c.check(os.Mkdir(c.dir+"/.slipway", 0o700))
	cache := c.dir + "/.slipway/cache"
	unlock, err := programs.Images(cache)
	c.check(err)
	defer unlock()
	for _, name := range names {
		_, _, err := images.Service(name, cache)
		c.check(err)
	}
}

func TestTheReadmeWorksWithoutARegistry(t *testing.T) {
	need.Long(t)
	c := onAHost(t)
	c.downloadPackages("postgres", "redis")
	export := regexp.MustCompile(`export PATH=.*`).FindString(c.succeeds("make up", "created the postgres image"))
	in := func(dir, line string) string { return export + " && cd " + dir + " && " + line }

	c.write("site/Dockerfile", siteDockerfile)
	for _, line := range c.readmeCommands() {
		c.succeeds(in("site", line))
	}
	c.succeeds("curl -fsSk https://site.localhost:8443", "my own site")
	c.succeeds(in("site", "slipway ps | grep -c '^[a-z]* *web *running' | grep -x 3"))
	c.succeeds(in("site", "slipway resources info database"), "postgres:15")
	c.succeeds(in("site", "echo 'SHOW server_version' | slipway resources console database"), "15.")
	c.succeeds(in("site", "slipway rack images | grep -v 'postgres:\\(15\\|latest\\)' | { ! grep postgres; }"))

	c.write("blog/Dockerfile", siteDockerfile)
	c.write("blog/slipway.yml", "resources: {database: {type: postgres}, cache: {type: redis}}\n"+
		"services: {web: {build: ., port: 8000, resources: [database, cache]}}\n")
	c.succeeds(in("blog", "slipway deploy"))
	c.succeeds(in("blog", "slipway resources info cache"), "redis:7")

	// A resource keeps its image when the rack gets the usual default.
	c.succeeds(in("blog", "slipway rack images push - --name postgres:18 <"+c.saveBusybox()))
	c.succeeds(in("blog", "slipway deploy && slipway resources info database"), "postgres:15")
	c.succeeds(status, "Nothing is wrong")
	c.succeeds("make down")
}

// saveBusybox returns a file with an image.
func (c *clone) saveBusybox() (file string) {
	c.t.Helper()
	image, err := images.Busybox()
	c.check(err)
	file = c.dir + "/image.tar"
	c.check(crane.Save(image, "busybox", file))
	return file
}
