package control

import (
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"testing"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
)

// TestOneLoginCoversAPreview follows the redirects as a browser does. Afterwards each of the preview's addresses gets
// the ticket, and no other app does.
func TestOneLoginCoversAPreview(t *testing.T) {
	own := []string{"shop-pr-1.rack.test", "shop-pr-1--api.rack.test", "shop-pr-1--docs.rack.test"}
	release := api.Release{ID: "R1", App: "shop-pr-1"}
	routes := state.SetRoutes{App: release.App}
	for i, name := range []api.ServiceName{"web", "api", "docs"} {
		release.Services = append(release.Services, api.ServiceSpec{Name: name, Port: api.Port{Number: 80}})
		key := api.ServiceKey{App: release.App, Service: name}
		routes.Routes = append(routes.Routes, api.Route{Key: key, Hosts: []string{state.LongLabels(key) + ".rack.test", own[i]}})
	}
	deployment := api.Deployment{ID: "D1", App: release.App, Release: release.ID}
	ended := deployment
	ended.Status, ended.Receipt = api.DeploySucceeded, &api.Receipt{Verified: true}
	s := statetest.NewWith(t, statetest.Options{Settings: state.Rack{Domain: "rack.test", HTTPSPort: 443}})
	s.Must(
		state.CreateApp{App: api.App{Name: release.App}}, state.CreateRelease{Release: release},
		state.CreateDeployment{Deployment: deployment}, state.UpdateDeployment{Deployment: ended}, routes,
	)
	v := s.View()
	a, _ := v.App(release.App)
	for _, first := range append([]string{"api.shop-pr-1.rack.test"}, own...) {
		jar, _ := cookiejar.New(nil)
		page, _ := url.Parse("https://" + first + ticketPath + "?ticket=T&to=/cart&first=elsewhere.test")
		for hops := 0; page.Path == ticketPath && hops <= len(own); hops++ {
			domain := cookieDomain(v.Rack(), a.Name, page.Hostname())
			jar.SetCookies(page, []*http.Cookie{{Name: ticketCookie, Value: page.Query().Get("ticket"), Path: "/", Domain: domain}})
			page, _ = url.Parse(nextStop(v, a, page))
		}
		if page.String() != "https://"+first+"/cart" {
			t.Errorf("from %s, the browser ends at %s", first, page)
		}
		for i, host := range append([]string{"blog.rack.test", "shop-pr-2.rack.test"}, own...) {
			if got := jar.Cookies(&url.URL{Scheme: "https", Host: host}); (len(got) > 0) != (i >= 2) {
				t.Errorf("from %s, %s gets the cookies %v", first, host, got)
			}
		}
	}
}
