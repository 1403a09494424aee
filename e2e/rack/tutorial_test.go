package rack

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/e2e/browser"
	"slipway/e2e/edge/acmetest"
	"slipway/e2e/need"
	"slipway/e2e/programs"
	"slipway/e2e/reader"
	"slipway/e2e/rig"
)

var rewrite = flag.Bool("rewrite", false, "let TestTutorial write docs/console.png anew")

// TestTutorial follows docs/start/tutorial.md: it types the commands of its console blocks into a shell, compares what they
// print with the page, and makes the edits of its diff blocks. tutorialRack has what is substituted.
func TestTutorial(t *testing.T) {
	need.Long(t)
	need.Room(t)
	t.Parallel()
	page, err := os.ReadFile("../../docs/start/tutorial.md")
	if err != nil {
		t.Fatal(err)
	}
	steps, cleanUp, ok := strings.Cut(string(page), "\n## 6. Clean up\n")
	if !ok {
		t.Fatal("the page has no step that cleans up")
	}
	r, user, options := tutorialRack(t)
	const authority = "$ slipway rack certs authority set"
	user.Follow(regexp.MustCompile(regexp.QuoteMeta(authority)+".*").ReplaceAllString(steps, "$0"+options))
	r.shopGoesOn(user)
	user.Follow(cleanUp)
}

// tutorialRack substitutes what needs a machine of its own, or the internet:
//
//   - `slipwayd dev` for the installation of the package, which e2e/vm tests;
//   - a DNS server of the test for the reader's records; curl and slipway connect to the router, whatever the host;
//   - Pebble for Let's Encrypt; curl trusts only its root. options lead slipway to it.
func tutorialRack(t *testing.T) (r *rack, user *reader.Reader, options string) {
	t.Helper()
	programs.Box(t)
	dns := acmetest.NewDNS(t)
	r = &rack{Test: rig.Start(t, rig.Config{Place: rig.InOneProcess, Flags: []string{
		"--domain", "apps.example.com", "--public-https", "443", "--resolver", dns.Addr}})}
	r.node = r.Nodes()[0]
	r.BaseImages("golang", "postgres", "redis")
	go r.favourBuilds()

	// A CA uses only ports 80 and 443, so the rack gets a loopback address that no other rack has.
	public := fmt.Sprintf("127.78.%d.%d", r.HTTP>>8, r.HTTP&0xff)
	acmetest.Forward(t, public+":80", r.HTTP)
	acmetest.Forward(t, public+":443", r.HTTPS)
	for _, host := range []string{"shop.example.com", "shop.apps.example.com", "web.shop.apps.example.com",
		"resource-pictures.shop.apps.example.com"} {
		dns.Set(host, public)
	}
	ca := acmetest.New(t, acmetest.Config{DNS: dns, HTTPPort: 80, TLSPort: 443})

	user = reader.New(r.Test, "../..")
	user.Write("~/directory.pem", ca.Roots)
	user.Write("~/root.pem", ca.SignersPEM)
	user.Type(`echo "cacert = $HOME/root.pem" >>~/.curlrc`)
	return r, user, " --directory " + ca.Directory + " --roots ~/directory.pem"
}

// shopGoesOn checks what the page says but does not show: a deployment keeps the databases and migrates once, the timer
// runs, and the console deploys too.
func (r *rack) shopGoesOn(user *reader.Reader) {
	databases := func() []string {
		return regexp.MustCompile(`(?m)^p\w+`).FindAllString(
			r.Must("ps", "-a", "shop", "-s", "resource-database")+r.Must("ps", "-a", "shop", "-s", "resource-cache"), -1)
	}
	logs := func() string { return r.Must("logs", "--no-follow", "--since", "0", "-a", "shop") }
	user.Expect("slipway status", "Nothing is wrong.") // the timer may have failed during the restore, and runs again
	before := databases()
	user.Write("page.html", "Sale! $database visits")
	r.Must("build", user.Dir, "-a", "shop", "-d", "Start the sale")
	b := r.watched("shop", "v5")
	user.Expect("curl https://shop.example.com", "Sale! 6 visits")
	if after := databases(); len(before) != 2 || !slices.Equal(before, after) {
		r.T.Errorf("a deployment replaced databases: %q, then %q", before, after)
	}
	if n := strings.Count(logs(), "the tables are there"); n != 5 {
		r.T.Errorf("the migration ran %d times in 5 deployments", n)
	}
	// The schedule has a run each minute. The one-off of the page ran as the worker.
	report := regexp.MustCompile(` web/.* visits, \d orders sent`)
	r.Await("log line of the timer", 90*time.Second, func() (string, bool) {
		out := logs()
		return out + r.Must("timers", "-a", "shop"), report.MatchString(out)
	})
	if b != nil {
		r.portrait(b)
	}
}

// portraitMax limits the picture in the README, which every clone has in all its versions.
const portraitMax = 80_000

// portrait takes the picture of the console for the README.
func (r *rack) portrait(b *browser.Browser) {
	r.Must("scale", "web", "--count", "3", "-a", "shop")
	b.Click("shop")
	b.Await("3 of 3 ready")
	picture := b.Window(1100, 520)
	if *rewrite && len(picture) > portraitMax {
		r.T.Errorf("the picture of the console has %d bytes, the limit is %d", len(picture), portraitMax)
	}
	writeFile(r.T, filepath.Join(r.T.ArtifactDir(), "console.png"), string(picture))
	if *rewrite && !r.T.Failed() {
		writeFile(r.T, "../../docs/console.png", string(picture))
	}
}

// watched deploys a release in the console, and follows it on a page that is loaded once. The pictures of the pages are
// artifacts of the test. Without Chromium, it deploys with the CLI and returns nil.
func (r *rack) watched(app, version string) *browser.Browser {
	r.T.Helper()
	if _, err := exec.LookPath("chromium"); err != nil {
		r.Must("releases", "promote", version, "-a", app)
		return nil
	}
	link := document[struct{ URL string }](r, "console", "--json").URL
	b := browser.Open(r.T, link)
	look := func(page string) {
		for _, width := range []int64{390, 1920, 1024} { // which shows all links
			b.Look(width, false)
			b.Picture(filepath.Join(r.T.ArtifactDir(), fmt.Sprintf("%s-%d.png", page, width)))
		}
		b.Audit(page)
	}
	b.Go(link)
	b.Await("signs you in once")
	b.Click("Sign in")
	b.Await("Nothing is wrong")
	look("rack")
	b.Click(app)
	b.Await("Cron jobs")
	look("app")
	b.Click("Deployments")
	b.Await("/deployments\n")
	b.Pick(version)
	b.Await("Different build")
	look("release")
	b.Click("Deploy " + version)
	b.Await("/deployments/")
	b.Eval("window.loaded = 'once'")
	look("underway")
	b.Await(version + " is live")
	b.Await("verified")
	if is := b.Eval("window.loaded"); is != "once" {
		r.T.Errorf("the page has been loaded again while %s was deployed", version)
	}
	look("deployment")
	return b
}
