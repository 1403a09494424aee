package bubble

import (
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
)

// TestTheRackHoldsTheManifestOfAnImage: each change is a release, and a rollback or a failure takes it back.
func TestTheRackHoldsTheManifestOfAnImage(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		_, err := r.tries("slipway deploy --image app -a shop")
		r.refused(err, "--port PORT")
		r.fails(api.CodeNotFound, "shop")(r.App(r.ctx, "shop"))

		r.types("slipway deploy --image app --port 3000 -a shop", "web v1 is live")
		r.types("slipway resources add postgres -a shop", "resource-database v2 is live")
		r.restartServer()
		r.types("slipway volumes add /data -a shop", "web v3 is live")
		r.types("slipway env set COLOUR=red --promote -a shop")
		r.types("slipway deploy --image other -a shop", "web v5 is live")
		if url := r.variable("shop", "DATABASE_URL"); !strings.HasPrefix(url, "postgres://") ||
			r.variable("shop", "COLOUR") != "red" {
			t.Errorf("the process has the URL %q, and the colour %q", url, r.variable("shop", "COLOUR"))
		}
		r.types("slipway releases manifest -a shop", "image: other", "/data", "type: postgres", "port: 3000")
		r.types("slipway deployments -a shop", "add postgres database", "add volume /data", "run other")

		for line, want := range map[string]string{
			"resources add postgresql": `did you mean "postgres"`, "resources add postgres --name database": "database",
			"volumes add data": "/", "volumes add /more -s worker": "worker",
		} {
			_, err := r.tries("slipway " + line + " -a shop")
			r.refused(err, want)
		}
		r.fails(api.CodeConflict, "meanwhile")(r.ReplaceManifest(r.ctx, "shop", 1, bare(1, "")))

		r.types("slipway rollback -a shop")
		known, err := r.Manifest(r.ctx, "shop")
		r.must(nil, err)
		r.must(r.ReplaceManifest(r.ctx, "shop", known.Held.Revision,
			strings.Replace(known.Held.Manifest, "    port:", "    command: [exit, '1']\n    port:", 1)))
		r.trouble("deployment/shop", "failed")
		r.types("slipway resources add redis -a shop") // brings neither the other image nor the command
		r.types("slipway releases manifest -a shop", "image: app", "type: redis")
	})
}

func TestAResourceIsAddedWithAVersionOrAnImage(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		r.must(r.CreateApp(r.ctx, "shop"))
		r.types("slipway resources add postgres -a shop")
		r.types("slipway resources add postgres --version 15 -a shop") // it has never been live
		r.types("slipway deploy --image app --port 3000 -a shop")
		r.types("slipway resources add redis --image mirror.test/redis:8.0 -a shop")
		r.types("slipway resources add mysql --name old --version 8.0 -a shop")
		for name, image := range map[string]string{
			"database": "postgres:15", "redis": "mirror.test/redis:8.0", "old": "mysql:8.0",
		} {
			if got, err := r.Resource(r.ctx, "shop", api.ResourceName(name)); err != nil || got.Image != image {
				t.Errorf("%s runs %q, want %s: %v", name, got.Image, image, err)
			}
		}
		for flags, want := range map[string]string{
			"postgres --version 16": "has a resource database already", "s3 --version 2": "part of Slipway",
			"valkey --version 9 --image valkey": "either a version or an image", "valkey --version a/b": "not the tag",
			"valkey --image A": "not the name of an image",
		} {
			_, err := r.tries("slipway resources add " + flags + " -a shop")
			r.refused(err, want)
		}

		for file, text := range map[string]string{"convox.yml": bare(1, ""), "compose.yaml": composedApp} {
			app := strings.Split(file, ".")[0]
			r.deployFile(api.AppName(app), file, text)
			lines, err := r.tries("slipway resources add mysql --version 8.0 -a " + app)
			r.refused(err, "nothing was changed")
			r.mentions("the lines", lines, `version: "8.0"`)
		}
	})
}

// TestAManifestInTheSourceIsTheOnlyOne: the rack shows what to add there, and gives up its own when a source has one.
func TestAManifestInTheSourceIsTheOnlyOne(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		r.types("slipway deploy --image app --port 3000 -a shop")
		succeeded(r, r.deploy("shop", bare(1, "")))
		out, err := r.tries("slipway resources add postgres -a shop")
		r.refused(err, "nothing was changed: the manifest of shop is convox.yml")
		r.mentions("the lines", out, "type: postgres")
		if known, err := r.Manifest(r.ctx, "shop"); err != nil || known.Held != nil || known.File != "convox.yml" {
			t.Errorf("the manifest is %+v, %v", known, err)
		}
	})
}

// TestAnInvitationWorksOnce: only the person who opens it gets the token.
func TestAnInvitationWorksOnce(t *testing.T) {
	inBubble(t, nil, func(r *rack) {
		invite := func(name string) *client.Client {
			link, err := r.Invite(r.ctx, client.NewToken{Name: name, Role: api.RoleViewer})
			r.must(nil, err)
			c := r.withSecret(link.Secret)
			r.t.Cleanup(func() { c.Close() })
			return c
		}
		replaced, ann, late := invite("ann"), invite("ann"), invite("bob")
		r.restartServer()
		r.types("slipway tokens", "invited")
		r.fails(api.CodeDenied, "")(replaced.SignIn(r.ctx))
		r.fails(api.CodeDenied, "")(ann.Apps(r.ctx))
		pass, err := ann.SignIn(r.ctx)
		r.must(nil, err)
		r.fails(api.CodeDenied, "")(ann.SignIn(r.ctx))
		r.fails(api.CodeConflict, "ann")(r.Invite(r.ctx, client.NewToken{Name: "ann", Role: api.RoleAdmin}))

		r.nightFor(8 * 24 * time.Hour)
		r.types("slipway tokens", "invitation expired")
		r.fails(api.CodeDenied, "")(late.SignIn(r.ctx))
		own := r.withSecret(pass.Token)
		defer own.Close()
		if who, err := own.Caller(r.ctx); err != nil || who.Name != "ann" || who.Role != api.RoleViewer {
			t.Errorf("the token is that of %+v, %v", who, err)
		}
	})
}
