package proposals

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"time"

	"slipway/api"
	"slipway/api/pattern"
	"slipway/internal/visit"
	"slipway/raftstore/state"
	"slipway/server/data/helper"
	"slipway/server/term"
)

const (
	// visitMax limits one visit. A page with faults gets visitTries, since many apps migrate after they listen.
	visitMax   = 30 * time.Second
	visitTries = 4
	visitAgain = 5 * time.Second
	// faultsKept limits the faults of a page in the state.
	faultsKept = 20
)

// visitTrial visits each service of a trial's clone that has a URL.
//
// An app knows its address from its variables, which have that of the clone, or from its data, which have that of the
// origin. The first visit finds out which it answers to better, and the later ones keep to that.
func (rn *Runner) visitTrial(ctx context.Context, v *state.View, p *state.Proposal) (pages []api.TrialPage) {
	clone, _ := v.App(p.Trial.Clone) // the step has seen it
	r, ok := v.Release(clone.Release)
	if !ok {
		return nil
	}
	main := state.MainOf(r.Services)
	for i := range r.Services {
		spec := &r.Services[i]
		if !spec.Routed() || spec.Port.Scheme == api.SchemeGRPC || spec.Resource != "" { // a bucket has no pages
			continue
		}
		known := slices.IndexFunc(p.Trial.Before, func(old api.TrialPage) bool { return old.Service == spec.Name })
		if known >= 0 {
			rn.visitCopy(ctx, clone.Name, spec, p.Trial.Before[known].URL) // many apps migrate with their first request
			pages = append(pages, rn.visitUntil(ctx, clone.Name, spec, p.Trial.Before[known]))
			continue
		}
		path := cmp.Or(r.Updates, &api.Updates{Visit: "/"}).Visit
		page := rn.visitCopy(ctx, clone.Name, spec, rn.cfg.Releases.PublicURL(clone.Name, main)(spec)+path)
		if origin, ok := v.Spec(p.Basis.Target, spec.Name); ok {
			other := rn.visitCopy(ctx, clone.Name, spec, rn.cfg.Releases.PublicURL(p.App, main)(origin)+path)
			if len(other.Faults) <= len(page.Faults) {
				page = other
			}
		}
		if len(page.Faults) > 0 {
			page = rn.visitUntil(ctx, clone.Name, spec, api.TrialPage{URL: page.URL})
		}
		pages = append(pages, page)
	}
	return pages
}

// visitUntil visits a page until it is as good as it was before, a few times at most.
func (rn *Runner) visitUntil(
	ctx context.Context, app api.AppName, spec *api.ServiceSpec, before api.TrialPage,
) api.TrialPage {
	for try := 1; ; try++ {
		page := rn.visitCopy(ctx, app, spec, before.URL)
		if len(page.Faults) <= len(before.Faults) || try == visitTries || !term.Sleep(ctx, visitAgain) {
			return page
		}
	}
}

// visitCopy loads a page from a copy of a service, through its agent: routers let nobody into the clone of a trial.
func (rn *Runner) visitCopy(ctx context.Context, app api.AppName, spec *api.ServiceSpec, address string) api.TrialPage {
	ctx, cancel := context.WithTimeout(ctx, visitMax)
	defer cancel()
	through := &http.Transport{
		TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, // the address is that of the process
		DialContext: func(context.Context, string, string) (net.Conn, error) {
			for q := range rn.cfg.Store.View().LiveOf(api.ServiceKey{App: app, Service: spec.Name}) {
				if q.Ready {
					return helper.Dial(ctx, rn.cfg.Agents, q, spec.Port.Number)
				}
			}
			return nil, fmt.Errorf("%s has no copy that is ready", spec.Name)
		},
	}
	defer through.CloseIdleConnections()
	var report visit.Report
	at, err := url.Parse(rn.cfg.Secrets.OpenText(address))
	if err == nil {
		report, err = visit.Page(ctx, asRouter{through, spec.Port.Scheme}, at)
	}
	if err != nil {
		report.Faults = []string{"the page does not load: " + term.Clipped(err.Error())}
	}
	return api.TrialPage{Service: spec.Name, URL: address, Faults: report.Faults[:min(len(report.Faults), faultsKept)],
		Installer: installer.MatchString(report.URL)}
}

// installer matches the URLs of such pages.
var installer = pattern.New(`(?i)://[^/]+/([^?]*/)?(install\w*|setup|wizard|onboarding|first-?run)\b`)

// asRouter passes requests on as a router does.
type asRouter struct {
	next   http.RoundTripper
	scheme api.Scheme
}

// RoundTrip implements http.RoundTripper.
func (a asRouter) RoundTrip(r *http.Request) (*http.Response, error) {
	out := r.Clone(r.Context())
	out.URL.Scheme = string(a.scheme)
	out.Header.Set("X-Forwarded-Proto", r.URL.Scheme)
	out.Header.Set("X-Forwarded-Host", r.URL.Host)
	answer, err := a.next.RoundTrip(out)
	if err == nil {
		answer.Request = r
	}
	return answer, err
}
