package bubble

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/crypto/bcrypt"

	"slipway/api"
	"slipway/runtime"
	"slipway/runtime/fake"
	"slipway/server"
)

// withOwnLogin is a version with settings by which a pull request might open its preview.
func withOwnLogin(n int) string {
	return manifest(1, fmt.Sprintf("    command: serve %d\n    http: {auth: {anna: VERSION}, open: [/export]}\n", n))
}

// awaitRoutes waits until an app has routes on the router, and all of them meet a condition.
func (r *rack) awaitRoutes(app api.AppName, what string, ok func(api.Route) bool) {
	r.t.Helper()
	r.awaitTable(what, func(t api.RouteTable) bool {
		own := slices.DeleteFunc(slices.Clone(t.Routes), func(route api.Route) bool { return route.Key.App != app })
		return len(own) > 0 && !slices.ContainsFunc(own, func(route api.Route) bool { return !ok(route) })
	})
}

// deployForPreview deploys shop from images that the rack can copy into a preview, where they run the mask command.
func (r *rack) deployForPreview(preview string) {
	r.t.Helper()
	keepsData := func(ctx context.Context, p *fake.Process) int {
		markFilled(p)
		return program(ctx, p)
	}
	services := []string{"web", "uploads", "resource-usual"}
	for _, image := range r.importImages("shop", version(1), services...).Images {
		image.Repository = preview
		r.machines["n1"].engine.AddImage(image.Ref(),
			fake.Image{Program: keepsData, Info: runtime.ImageInfo{Entrypoint: []string{"/app"}}})
	}
	r.deployImages("shop", version(1), services...)
}

func TestAPreviewWithDataIsNeverPublic(t *testing.T) {
	withIPAddress := func(r *rack) { // routers need one to reach the console
		r.configure = func(cfg *server.Config) { cfg.HTTPAddr = "192.0.2.1:7421" }
	}
	inBubbleWith(t, withIPAddress, func(r *rack) {
		m := newMachine(r, "n1")
		m.startAgent()
		defer m.shutDown()
		r.awaitNodes(1)
		f := r.newForge()
		defer f.stop()
		r.must(r.CreateApp(r.ctx, "shop"))
		r.deployForPreview("shop-pr-2") // the database keeps this image
		first := f.push(version(1))
		r.must(r.ConnectGit(r.ctx, "shop", api.GitSettings{Repository: "acme/shop"}, ""))
		f.becomes(first, api.RunLive, "success")
		r.must(nil, r.EnablePreviews(r.ctx, "shop", api.PreviewSettings{Seed: "seed good"},
			map[string]string{"VERSION": "good"}, nil))
		f.becomes(f.propose(1, 1, version(2)), api.RunLive, "success")
		r.deployForPreview("shop-pr-2")
		r.types("slipway resources backup usual -a shop")

		masked := api.PreviewSettings{Mask: "seed good", Visitors: api.VisitorsAnyone}
		r.must(nil, r.EnablePreviews(r.ctx, "shop", masked, nil, nil))
		f.becomes(f.propose(2, 1, withOwnLogin(3)), api.RunLive, "success")
		login, err := r.VisitorLogin(r.ctx, "shop-pr-2")
		r.must(nil, err)
		hasPassword := func(route api.Route) bool {
			h := route.HTTP
			return h != nil && len(h.Open) == 0 && len(h.Logins) == 1 && h.Logins[0].User == login.User &&
				bcrypt.CompareHashAndPassword([]byte(h.Logins[0].Hash), []byte(login.Password)) == nil
		}
		r.awaitRoutes("shop-pr-2", "generated password", hasPassword)
		r.awaitRoutes("shop-pr-1", "open preview without data", func(route api.Route) bool {
			return route.Verifier == nil && (route.HTTP == nil || len(route.HTTP.Logins) == 0)
		})
		r.types("slipway apps password shop-pr-2", login.Password)
		if f.awaitComment(2, "slipway apps password shop-pr-2"); strings.Contains(f.comment(2), login.Password) {
			t.Errorf("the comment has the password: %s", f.comment(2))
		}
		if _, err := r.person("vera", api.RoleViewer).VisitorLogin(r.ctx, "shop-pr-2"); api.CodeOf(err) != api.CodeDenied {
			t.Errorf("a viewer asks for the password: %v", err)
		}

		r.must(nil, r.EnablePreviews(r.ctx, "shop", api.PreviewSettings{}, nil, nil)) // the data stays
		f.becomes(f.propose(2, 1, withOwnLogin(4)), api.RunLive, "success")
		time.Sleep(time.Minute) // virtual time
		r.awaitRoutes("shop-pr-2", "same password after a commit", hasPassword)

		r.must(nil, r.PublishConsole(r.ctx, "console"))
		r.awaitRoutes("shop-pr-2", "login at the console", func(route api.Route) bool {
			return route.Verifier != nil && route.Verifier.Key == api.ConsoleKey && len(route.HTTP.Open) == 0
		})
		r.must(nil, r.PublishConsole(r.ctx, ""))
		r.awaitRoutes("shop-pr-2", "password without the console", hasPassword)
	})
}
