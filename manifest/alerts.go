package manifest

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
	"time"

	"slipway/api"
	"slipway/manifest/internal/tree"
	"slipway/manifest/values"
)

const (
	// alertsMax limits the alerts of an app. The leader asks each of them again and again.
	alertsMax = 20
	// alertSummaryMax is the longest summary of an alert, in bytes. It becomes the subject of a mail.
	alertSummaryMax = 120
)

// alerts reads the alerts of an app. It does not parse their queries; the rack does.
func (l *loader) alerts(m *Manifest, n *tree.Node) (list []api.Alert) {
	if len(n.Entries()) > alertsMax {
		l.Problem(n, "manifest has %d alerts, the limit is %d", len(n.Entries()), alertsMax).Hint("remove some")
		return nil
	}
	for _, f := range n.Entries() {
		list = append(list, l.alert(m, f))
	}
	return list
}

func (l *loader) alert(m *Manifest, f tree.Field) api.Alert {
	l.checkName("alert", f)
	n, name := f.Value, tree.Short(f.Name)
	a := api.Alert{Name: f.Name, For: n.Get("for").Seconds(300), Urgent: n.Get("urgent").Flag(false)}
	query, errors, latency := n.Get("query"), n.Get("errors"), n.Get("latency")
	switch {
	case query != nil && errors.Or(latency) != nil, errors != nil && latency != nil:
		l.Problem(n, "alert %s has more than one of query, errors and latency", name).Hint("write an alert for each")
	case errors != nil:
		share, _ := strconv.ParseFloat(errors.String(""), 64) // the grammar has checked it, and the latency
		a.Service = l.alertedService(m, name, n)
		if share >= 100 {
			l.Problem(errors, "alert %s can never be true: no more than all requests can fail", name).Hint("write errors: 5%")
		}
		a.Query = errorsQuery(a.Service, share)
		a.Summary = fmt.Sprintf("more than %g%% of the requests to %s are failing", share, a.Service)
	case latency != nil:
		limit, _ := time.ParseDuration(latency.String(""))
		a.Service = l.alertedService(m, name, n)
		a.Query = latencyQuery(a.Service, limit)
		a.Summary = fmt.Sprintf("the p95 latency of %s is above %s", a.Service, limit)
	case strings.TrimSpace(query.String("")) == "":
		l.Problem(n, "alert %s says nothing to look for", name).Hint("add errors: 5%, latency: 500ms, or a query")
	case n.Get("service") != nil:
		l.Problem(n.Get("service"), "alert %s has a query, for which service has no effect", name).
			Hint(`remove it, and write {service="web"} in the query`)
	default:
		a.Query, a.Summary = strings.TrimSpace(query.Text), "alert "+f.Name+" fires"
		if err := api.CheckMetricsQuery(a.Query); err != nil {
			l.Problem(query, "alert %s: %s", name, err.Error())
		} else if why := unbalanced(a.Query); why != "" {
			l.Problem(query, "the query of alert %s cannot be read: %s", name, why).
				Hint("try it with: slipway metrics --query")
		}
	}
	if own := strings.TrimSpace(n.Get("summary").String("")); len(own) > alertSummaryMax || values.HasControl(own) {
		l.Problem(n.Get("summary"), "the summary of alert %s must be one line of at most %d bytes", name, alertSummaryMax)
	} else if own != "" {
		a.Summary = own
	}
	for _, text := range []*tree.Node{query, errors, latency, n.Get("summary")} {
		if text != nil && text.Vars {
			l.Problem(text, "%s uses a variable, whose value would be in messages", text.Path).Hint("write the value itself")
		}
	}
	return a
}

// alertedService returns the service whose requests an alert is about. If only one gets any, it need not be named.
func (l *loader) alertedService(m *Manifest, alert string, n *tree.Node) api.ServiceName {
	at := n.Get("service")
	if at == nil {
		var routed []api.ServiceName
		for i := range m.Services {
			if s := &m.Services[i].Spec; s.Routed() {
				routed = append(routed, s.Name)
			}
		}
		if len(routed) == 1 {
			return routed[0]
		}
		l.Problem(n, "alert %s names no service, and %d get requests from the router", alert, len(routed)).
			Hint("add service: with the name of one that does")
		return ""
	}
	name := api.ServiceName(at.String(""))
	if s := m.service(name); s == nil {
		l.Problem(at, "alert %s references a service that does not exist: %s", alert, tree.Short(at.Source)).
			Hint(m.nearService(at))
	} else if !s.Spec.Routed() {
		l.Problem(at, "alert %s can never be true: service %s gets no requests from the router", alert, name).
			Hint("name another service, or write a query about its own metrics")
	}
	return name
}

// errorsQuery is true while over a share of the answers of a service, in percent, have a status from 500 on.
func errorsQuery(service api.ServiceName, share float64) string {
	return fmt.Sprintf(`100 * sum(rate(slipway_router_requests_total{service=%[1]q,code=~"5.."}[2m])) / `+
		`sum(rate(slipway_router_requests_total{service=%[1]q}[2m])) > %[2]g`, service, share)
}

// latencyQuery is true while over 5 % of the requests of a service take longer than a limit.
func latencyQuery(service api.ServiceName, limit time.Duration) string {
	return fmt.Sprintf(`histogram_quantile(0.95, sum by (le) (rate(slipway_router_request_seconds_bucket{service=%q}[2m]))) > %g`,
		service, limit.Seconds())
}

// unbalanced says which bracket or quote of a query has no partner; "" for none. Only the rack has a parser for PromQL.
func unbalanced(query string) string {
	var open []byte // the characters that must follow, the next one last
	for i := 0; i < len(query); i++ {
		c, next := query[i], byte(0)
		if len(open) > 0 {
			next = open[len(open)-1]
		}
		quoted := strings.IndexByte("\"'`\n", next) >= 0
		switch kind := strings.IndexByte("([{\"'`#", c); {
		case len(open) > 0 && c == next:
			open = open[:len(open)-1]
		case quoted && c == '\\' && (next == '"' || next == '\''):
			i++
		case quoted:
		case kind >= 0:
			open = append(open, ")]}\"'`\n"[kind])
		case strings.IndexByte(")]}", c) >= 0:
			return fmt.Sprintf("a %c closes nothing", c)
		}
	}
	if open = bytes.TrimSuffix(open, []byte("\n")); len(open) > 0 {
		return fmt.Sprintf("a %c is missing", open[len(open)-1])
	}
	return ""
}
