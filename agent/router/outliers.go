package router

import (
	"fmt"
	"net/http"
	"time"

	"slipway/agent/router/clients"
	"slipway/agent/router/outliers"
)

// hungAfter is how long a client must have waited in vain for its leaving to count as a failure of the copy. Most
// clients give up on a copy that hangs before the route's timeout.
const hungAfter = time.Second

// rateCopy tells the service's outlier detector how the request went. Only the first call counts: WebSockets and event
// streams call it when they begin, and all requests when they end, before they release their target.
func (f *proxyRequest) rateCopy() {
	detector := f.route.Outliers
	if detector == nil || f.rated {
		return
	}
	f.rated = true
	failed := f.status >= http.StatusInternalServerError || f.status == statusClientGone || f.broken
	switch {
	case f.shed && detector.Active():
		f.logEjections(detector.RecordShed(time.Now()))
	case f.shed, f.target == nil:
	case !failed && !f.wroteHeader: // the router has refused the request's body
	case f.status == statusClientGone && time.Since(f.begun) < hungAfter:
	case failed || detector.Active():
		f.logEjections(detector.Record(f.copyResult(failed)))
	}
}

func (f *proxyRequest) copyResult(failed bool) outliers.Result {
	return outliers.Result{
		Process: f.target.ID.Process, Pattern: f.pattern, Began: f.begun, Ended: time.Now(), Failed: failed,
		Client: clients.Subscriber(f.client.Addr), Session: f.route.HasSession(f.r, f.target),
	}
}

func (f *proxyRequest) logEjections(changes []outliers.Change) {
	for _, c := range changes {
		text := "ejected copy gets requests again"
		if c.Ejected {
			text = "copy ejected because it fails much more often than the others"
		}
		f.router.logger.Warn(text, "app", f.route.Key.App, "service", f.route.Key.Service, "process", c.Process)
		f.router.logs.Of(f.route.Key).Note(time.Now(), fmt.Appendf(nil, "router: %s: %s", text, c.Process))
	}
}
