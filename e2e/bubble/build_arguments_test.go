package bubble

import (
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/need"
	"slipway/runtime"
	"slipway/runtime/fake"
)

// bakery is a rack whose builder puts its arguments and its base image into each image. The tag of that base image
// names another one for each build.
type bakery struct {
	*rack
	source string

	mu     sync.Mutex
	builds int
	baked  map[string]string // by digest
}

func withBakery(t *testing.T, test func(k *bakery)) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		r.machines["n1"].engine.SetIdle(true)
		k := &bakery{rack: r, baked: map[string]string{}, source: sourceFiles{
			"slipway.yml": "services:\n  web: {build: {path: ., args: ['SITE=${HOST}/']}, port: 3000, environment: ['*']}\n",
			"Dockerfile": "\ufeffFROM busybox\r\nARG API\r\nARG SITE GIVEN\r\n" +
				"RUN --mount=type=secret,id=TOKEN true\r\n",
		}.dir(r)}
		r.buildAll = k.bake
		r.types("slipway apps create shop")
		r.types("slipway env set API=old HOST=shop -a shop")
		r.types("slipway deploy -a shop --build-args GIVEN=1 " + k.source)
		test(k)
	})
}

func (k *bakery) bake(a *api.Assignment, report func([]api.Pull)) (map[api.ServiceName]api.Image, error) {
	time.Sleep(10 * time.Second) // virtual time
	k.mu.Lock()
	k.builds++
	base := api.Pull{Name: "busybox", Origin: fmt.Sprint("base", k.builds)}
	k.mu.Unlock()
	if kept := a.Build.Pulls.KeptBases; len(kept) > 0 {
		base.Origin = kept[0].Origin
	}
	report([]api.Pull{base})
	args := a.Build.Args
	if args["API"] == "broken" {
		return nil, errors.New("RUN false: exit code 1")
	}
	content := fmt.Sprint(args["API"], " ", a.Build.Services[0].Build.Args, " ", args["GIVEN"], " ", base.Origin)
	if address, ok := a.Build.Inputs["web"].Arguments(args, nil)["ADDRESS"]; ok {
		content = address
	}
	loaded, err := k.imageStore().Load(k.ctx, string(a.App), strings.NewReader(k.imageOf(content)))
	if err != nil {
		return nil, err
	}
	for _, repository := range []string{"shop", "production", "copy", "store"} {
		k.machines["n1"].engine.AddImage(api.Image{Repository: repository, Digest: loaded[0].Digest}.Ref(),
			fake.Image{Program: program, Info: runtime.ImageInfo{Entrypoint: []string{"/app"}}})
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.baked[loaded[0].Digest] = content
	return map[api.ServiceName]api.Image{"web": {Repository: string(a.App), Digest: loaded[0].Digest}}, nil
}

// serves waits until the rack is idle, and checks what is in an app's image and how many builds the rack has run.
func (k *bakery) serves(app api.AppName, value, host string, builds int) {
	k.t.Helper()
	k.runsImage(app, fmt.Sprintf("%s [SITE=%s/] 1 base1", value, host), builds)
}

// runsImage is serves for any content.
func (k *bakery) runsImage(app api.AppName, want string, builds int) {
	k.t.Helper()
	time.Sleep(2 * time.Minute) // virtual time
	a, err := k.App(k.ctx, app)
	k.must(nil, err)
	release, err := k.Release(k.ctx, app, string(a.Release))
	k.must(nil, err)
	b, err := k.Build(k.ctx, app, string(release.Build))
	k.must(nil, err)
	k.mu.Lock()
	defer k.mu.Unlock()
	if got := k.baked[b.Images["web"].Digest]; got != want || k.builds != builds {
		k.t.Fatalf("%s serves %q after %d builds, want %q after %d", app, got, k.builds, want, builds)
	}
}

func TestAChangedBuildArgumentIsBuiltAgain(t *testing.T) {
	withBakery(t, func(k *bakery) {
		k.types("slipway env set API=new --promote -a shop", "Building again", "build argument API")
		k.types("slipway env set TOKEN=secret GIVEN=2 --promote -a shop")
		k.types("slipway restart -a shop")
		k.serves("shop", "new", "shop", 2)
		k.types("slipway env set HOST=other -a shop", "slipway promote")
		k.types("slipway promote --wait=false -a shop", "builds the images again")
		k.types("slipway apps wait shop", "Building again")
		k.serves("shop", "new", "other", 3)
		k.types("slipway rollback v2 -a shop")
		k.serves("shop", "old", "shop", 3)

		k.refusesLine("slipway env set API=broken --promote -a shop", "exit code 1")
		k.serves("shop", "old", "shop", 4)
	})
}

func TestBuildArgumentsAtEveryEntrance(t *testing.T) {
	need.Time(t)
	for name, enter := range map[string]func(k *bakery){
		"console": func(k *bakery) {
			k.mentions("the page", k.submitForm("apps/shop/variables/change?name=API", url.Values{"value": {"new"}}),
				"rebuilt for API")
		},
		"API": func(k *bakery) {
			k.types("slipway env set API=new -a shop")
			if _, err := k.Promote(k.ctx, "shop", ""); api.Rebuilding(err) == "" {
				k.t.Errorf("the promotion returns %v", err)
			}
		},
		"Convox": func(k *bakery) {
			k.types("slipway env set API=new -a shop")
			c := newConvox(k.rack)
			defer c.http.CloseIdleConnections()
			c.expect(ask{row: "POST /apps/{app}/releases/{id}/promote", form: url.Values{}, want: "ok",
				path: "/apps/shop/releases/v3/promote"})
		},
		"shared variable": func(k *bakery) {
			k.types("slipway env shared set API=old")
			k.types("slipway env set API=@shared:API --promote -a shop")
			k.types("slipway env shared set API=new")
		},
		"proposal": func(k *bakery) {
			proposer := k.as("proposer", "shop")
			defer proposer.Close()
			p, err := proposer.Propose(k.ctx, "shop",
				api.ProposedChange{Kind: api.ProposeVariables, Set: map[string]string{"API": "new"}})
			k.must(nil, err)
			k.serves("shop", "old", "shop", 1)
			k.types("slipway pipeline proposals info "+string(p.ID)+" -a shop", "rebuilt for API", "Gate build")
			k.types("slipway pipeline proposals approve " + string(p.ID) + " -a shop")
		},
	} {
		t.Run(name, func(t *testing.T) {
			withBakery(t, func(k *bakery) {
				enter(k)
				k.serves("shop", "new", "shop", 2)
			})
		})
	}
}

func TestAPromotionBuildsWithTheArgumentsOfItsApp(t *testing.T) {
	withBakery(t, func(k *bakery) {
		k.types("slipway apps create production")
		k.types("slipway env set API=old HOST=shop TOKEN=other -a production")
		k.types("slipway pipeline set --from shop -a production")
		k.types("slipway promote --from shop -a production")
		k.serves("production", "old", "shop", 1)
		k.types("slipway env set API=live --promote -a production")
		k.serves("production", "live", "shop", 2)
		k.refusesLine("slipway promote --from shop -a production", "already")

		k.types("slipway env set HOST=staging --promote -a shop")
		k.types("slipway env set API=next -a production")
		k.types("slipway promote --from shop -a production", "build argument API", "build argument SITE")
		k.serves("production", "next", "shop", 4)
		k.serves("shop", "old", "staging", 4)

		k.types("slipway apps clone shop --name copy --env API=copied")
		k.serves("copy", "copied", "staging", 5)
	})
}

// urlOf returns the URL of an app's first service.
func (k *bakery) urlOf(app api.AppName) string {
	k.t.Helper()
	services, err := k.Services(k.ctx, app)
	k.must(nil, err)
	return services[0].URL
}

func TestImagesFollowTheAddressOfTheirApp(t *testing.T) {
	withBakery(t, func(k *bakery) {
		source := sourceFiles{
			"slipway.yml": "environment: ['ADDRESS=${SERVICE_URL}']\n" +
				"services:\n  web: {build: ., port: 3000, domain: '${DOMAIN:-}'}\n",
			"Dockerfile": "FROM busybox\nARG ADDRESS\n",
		}.dir(k.rack)
		k.types("slipway deploy -a copy " + source)
		k.runsImage("copy", k.urlOf("copy"), 2)
		k.types("slipway env set OTHER=1 --promote -a copy")
		k.runsImage("copy", k.urlOf("copy"), 2)

		k.types("slipway apps create production")
		k.types("slipway promote --from copy -a production", "build argument ADDRESS")
		k.runsImage("production", k.urlOf("production"), 3)
		k.types("slipway env set DOMAIN=shop.example --promote -a production", "build argument ADDRESS")
		k.runsImage("production", "https://shop.example", 4)

		k.types("slipway apps rename copy store --yes")
		k.runsImage("store", k.urlOf("store"), 5)
		k.types("slipway env set OTHER=2 --promote -a store")
		k.runsImage("store", k.urlOf("store"), 5)
	})
}

func TestAComposeBuildFollowsOnlyItsArguments(t *testing.T) {
	withBakery(t, func(k *bakery) {
		source := sourceFiles{
			"compose.yaml": "services:\n  web: {build: {args: [ADDRESS]}, ports: [3000], env_file: .env}\n",
			".env":         "ADDRESS=${SERVICE_URL}/a\nMODE=production\n", ".dockerignore": ".env\n",
			"Dockerfile": "FROM busybox\nARG ADDRESS MODE=development\n",
		}.dir(k.rack)
		k.types("slipway deploy -a copy " + source)
		k.types("slipway env set MODE=test --promote -a copy")
		k.runsImage("copy", k.urlOf("copy")+"/a", 2)
		k.types("slipway env set ADDRESS=elsewhere --promote -a copy", "build argument ADDRESS")
		k.runsImage("copy", "elsewhere", 3)
	})
}

func TestARebuildKeepsNewerWork(t *testing.T) {
	withBakery(t, func(k *bakery) {
		k.types("slipway build -a shop " + k.source)
		waiting, err := k.Build(k.ctx, "shop", "")
		k.must(nil, err)
		k.types("slipway env set API=new --promote -a shop")
		k.serves("shop", "new", "shop", 3)
		if newest, err := k.Release(k.ctx, "shop", ""); err != nil || newest.Build != waiting.ID {
			t.Errorf("the newest release has build %s, want %s: %v", newest.Build, waiting.ID, err)
		}
	})
}

func TestAnArgumentThatChangesDuringABuild(t *testing.T) {
	withBakery(t, func(k *bakery) {
		var wg sync.WaitGroup
		wg.Go(func() { k.types("slipway deploy -a shop "+k.source, "Building again") })
		time.Sleep(5 * time.Second) // virtual time, within the build
		k.types("slipway env set API=new -a shop")
		wg.Wait()
		b, err := k.Build(k.ctx, "shop", "")
		if got := k.baked[b.Images["web"].Digest]; err != nil || b.Deployment == "" || got != "new [SITE=shop/]  base2" {
			t.Errorf("the deployed image has %q: %v", got, err)
		}
	})
}

func TestWithoutTheSourceAChangedArgumentIsRefused(t *testing.T) {
	withBakery(t, func(k *bakery) {
		k.must(nil, os.RemoveAll(filepath.Join(k.dir, "server", "sources")))
		before, err := k.Deployments(k.ctx, "shop")
		k.must(nil, err)
		k.refusesLine("slipway env set API=new --promote -a shop", "slipway deploy -a shop")
		k.types("slipway apps create production")
		k.types("slipway env set HOST=shop -a production")
		k.refusesLine("slipway promote --from shop -a production", "other values of API")
		after, err := k.Deployments(k.ctx, "shop")
		if err != nil || !slices.EqualFunc(before, after, func(a, b api.Deployment) bool { return a.ID == b.ID }) {
			t.Errorf("the deployments have changed: %v", err)
		}
		k.types("slipway env set API=old OTHER=1 --promote -a shop")
		k.serves("shop", "old", "shop", 1)
	})
}
