package bubble

import "testing"

// TestConvoxMovesAnAppWithMemcached: the CLI of v3 exports and imports every resource of an app, and stops at an error.
func TestConvoxMovesAnAppWithMemcached(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		c := newConvox(r)
		defer c.http.CloseIdleConnections()
		c.version = v3
		succeeded(r, r.deploy("shop", "resources:\n  cache: {type: memcached}\n"+
			"services:\n  web: {image: shop, port: 3000, health: /check}\n"))
		const get, put, data = "GET /apps/{app}/resources/{name}/data", "PUT /apps/{app}/resources/{name}/data", "/apps/shop/resources/cache/data"
		for _, v := range []verb{
			{"resources export cache", []ask{{row: get, path: data, status: 400, want: "has no export"}}},
			{"resources import cache", []ask{{row: put, path: data, body: "data", status: 400, want: "has no import"}}},
			{"apps export", []ask{
				{row: "GET /apps/{app}/resources", path: "/apps/shop/resources", as: "deploy", want: `"name":"cache"`},
				{row: get, path: data, want: "^$"},
			}},
			{"apps import", []ask{{row: put, path: data, want: "^ok\n$"}}},
		} {
			c.run(v)
		}
	})
}

// TestConvoxExportsAnAppWhoseResourcesHaveNoDump: a bucket, a file system or an external database does not stop an
// export. A database that does not run does, because the export would lack its rows.
func TestConvoxExportsAnAppWhoseResourcesHaveNoDump(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		c := newConvox(r)
		defer c.http.CloseIdleConnections()
		c.version = v3
		r.deployWithVariables("OUTSIDE_URL=postgres://db.example/app",
			atAWS("files: {type: s3}", "outside: {type: postgres}", "db: {type: postgres}", "media: {type: efs}"),
			"resource-files", "resource-db")
		const get, put = "GET /apps/{app}/resources/{name}/data", "PUT /apps/{app}/resources/{name}/data"
		data := func(name string) string { return "/apps/shop/resources/" + name + "/data" }
		list := ask{row: "GET /apps/{app}/resources", path: "/apps/shop/resources", as: "deploy"}
		c.expect(ask{row: get, path: data("files"), status: 400, want: "has no export"})
		c.expect(list)
		for _, name := range []string{"files", "outside", "media"} {
			c.expect(ask{row: get, path: data(name), want: "^$"})
			c.expect(ask{row: put, path: data(name), want: "^ok\n$"})
		}
		r.types("slipway apps stop shop")
		c.expect(ask{row: get, path: data("db"), status: 503, want: "^resource db is stopped"})
	})
}
