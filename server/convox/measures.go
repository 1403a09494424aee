package convox

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"slipway/api"
)

// measuresRoutes returns the requests for metrics of Convox. Their answers have a value for each period.
func measuresRoutes() []route {
	window := []param{
		{name: "start", in: inQuery, doc: "as in 20260102.150405.000000000, in UTC, or as in 2026-01-02T15:04:05Z; " +
			"by default, a day before end"},
		{name: "end", in: inQuery, doc: "as start; by default, now"},
		{name: "period", in: inQuery, kind: kindDuration, doc: "in seconds, at least 60; by default, an hour"},
		{name: "metrics", in: inQuery, doc: "names, separated by commas; by default, all"},
	}
	ofApp := []string{"ListServices", "QueryMetrics"}
	return []route{
		{
			method: "GET", path: "/apps/{app}/metrics", summary: "Show the metrics of an app", right: rightRead, calls: ofApp,
			params: window, answer: []metric{}, serve: serviceMetrics,
		},
		{
			method: "GET", path: "/apps/{app}/services/{service}/metrics", summary: "Show the metrics of a service",
			right: rightRead, calls: ofApp, params: window, answer: []metric{}, serve: serviceMetrics,
		},
		{
			method: "GET", path: "/apps/{app}/metrics-by-service", summary: "Show the metrics of several services",
			right: rightRead, calls: ofApp, answer: []metricsOfService{}, serve: metricsByService,
			params: append(window[:4:4],
				param{name: "services", in: inQuery, doc: "names, separated by commas; by default, all"}),
		},
		{
			method: "GET", path: "/system/metrics", summary: "Show the load of all nodes together", right: rightRead,
			calls: []string{"GetCaller", "QueryMetrics"}, params: window, answer: []metric{}, serve: systemMetrics,
		},
	}
}

// list returns the names in a parameter.
func (c *call) list(param string) []string {
	return strings.FieldsFunc(c.text(param), func(r rune) bool { return r == ',' || r == ' ' })
}

// question returns what the request asks about.
func (c *call) question() (measureQuestion, error) {
	w, err := newWindow(c.text("start"), c.text("end"), c.duration("period", 0), c.now())
	return measureQuestion{rack: c.rack, window: w, names: c.list("metrics"), warn: func(text string) {
		const most = 10
		h, warning := c.w.Header(), fmt.Sprintf("199 slipway %q", text) // the body has no place for it
		if all := h.Values("Warning"); len(all) < most && !slices.Contains(all, warning) {
			h.Add("Warning", warning)
		}
	}}, err
}

// services returns the names of all services of the app, and an error if one of the wanted ones is not among them.
func (c *call) services(wanted ...string) (known []string, err error) {
	list, err := c.rack.Services(c, c.app())
	for _, s := range list {
		known = append(known, string(s.Name))
	}
	for _, name := range wanted {
		if err == nil && name != "" && !slices.Contains(known, name) {
			err = api.NotFound("service", name, known)
		}
	}
	return known, err
}

func serviceMetrics(c *call) error {
	q, err := c.question()
	if err == nil {
		_, err = c.services(c.text("service"))
	}
	if err != nil {
		return err
	}
	return c.json(q.app(c, c.app(), c.service()))
}

func metricsByService(c *call) error {
	q, err := c.question()
	if err != nil {
		return err
	}
	wanted := c.list("services")
	known, err := c.services(wanted...)
	if err != nil {
		return err
	}
	if wanted == nil {
		wanted = known
	}
	out := []metricsOfService{}
	for _, name := range wanted {
		found, err := q.app(c, c.app(), api.ServiceName(name))
		if err != nil {
			return err
		}
		out = append(out, metricsOfService{Name: name, Metrics: found})
	}
	return c.json(out, nil)
}

func systemMetrics(c *call) error {
	q, err := c.question()
	if err != nil {
		return err
	}
	who, err := c.rack.Caller(c)
	if err == nil && who.Seen().Limited() {
		err = api.Errorf(api.CodeDenied, "token %q reaches only some apps, and the metrics of the rack are about all; "+
			"ask for those of an app: /apps/%s/metrics", cmp.Or(who.Name, who.ID), append(who.Apps, "APP")[0])
	}
	if err != nil {
		return err
	}
	return c.json(q.system(c))
}
