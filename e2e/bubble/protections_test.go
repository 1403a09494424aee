package bubble

import (
	"slices"
	"strings"
	"testing"

	"slipway/api"
	"slipway/api/client"
)

const forTheOffice = `services:
  web: {image: app, port: 3000, whitelist: "${OFFICE}", denylist: 192.0.2.7}
balancers:
  raw: {service: web, ports: {16702: 3000}}
`

func TestAWhitelistCannotLoseItsVariable(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		const needs = "${OFFICE} has no value"
		r.must(r.CreateApp(r.ctx, "shop"))
		r.fails(api.CodeInvalid, needs)(r.CreateBuild(r.ctx, "shop", client.Build{Manifest: forTheOffice}))
		succeeded(r, r.deploy("shop", bare(1, "")))
		succeeded(r, r.set("shop", map[string]string{"OFFICE": "192.0.2.0/24"}))
		r.deployImages("shop", forTheOffice, "web") // a clone needs images in the registry

		for _, line := range []string{
			"slipway env unset OFFICE --promote -a shop", "slipway env unset OFFICE -a shop",
			"slipway env set OFFICE= --promote -a shop", "slipway apps clone shop --name copy --env OFFICE=",
		} {
			_, err := r.tries(line)
			r.refused(err, needs)
		}
		r.types("slipway env shared set RANGES=192.0.2.0/24")
		r.types("slipway env set OFFICE=@shared:RANGES --promote -a shop")
		if _, err := r.tries("slipway env shared set RANGES=,"); err == nil {
			t.Error("a shared value without addresses was deployed")
		}
		office := []string{"192.0.2.0/24"}
		r.awaitTable("the lists of the service and its balancer", func(table api.RouteTable) bool {
			return len(table.Routes) == 1 && slices.Equal(table.Routes[0].Whitelist, office) &&
				len(table.Routes[0].Balancers) == 1 && slices.Equal(table.Routes[0].Balancers[0].Whitelist, office)
		})

		succeeded(r, r.deploy("shop", strings.Replace(forTheOffice, "${OFFICE}", "${OFFICE:-}", 1)))
		r.types("slipway env unset OFFICE --promote -a shop")
	})
}

func TestTheRackRefusesAProtectionThatItWouldDrop(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		r.must(r.CreateApp(r.ctx, "shop"))
		build := func(file, keys string) (any, error) {
			return r.CreateBuild(r.ctx, "shop",
				client.Build{ManifestFile: file, Manifest: "services: {web: {image: app, port: 3000, " + keys + "}}"})
		}
		r.fails(api.CodeInvalid, "write http: {auth:")(build("convox.yml", "auth: {anna: PW}"))
		r.fails(api.CodeInvalid, "write http: {auth:")(
			build("convox.yml", "ingressAnnotations: [nginx.ingress.kubernetes.io/auth-secret=staff]"))
		r.fails(api.CodeInvalid, "the default of PW")(build("slipway.yml", "environment: [PW=a], http: {auth: {anna: PW}}"))
		r.fails(api.CodeInvalid, `unknown key "owner"`)(build("slipway.yml", "owner: me"))
		r.must(build("convox.yml", "owner: me"))
	})
}
