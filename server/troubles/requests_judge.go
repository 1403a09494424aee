package troubles

import (
	"maps"
	"slices"
	"time"

	"slipway/api"
	"slipway/internal/requests"
	"slipway/raftstore/state"
)

const (
	// RequestHistory is how far back the series for JudgeRequests must go.
	RequestHistory = time.Hour
	// A deployment is never suspected of failures that begin more than suspectFor after its end.
	suspectFor = 15 * time.Minute
	// sampleSpan is how long after a deployment a sample can still have requests to the previous release.
	sampleSpan = 15 * time.Second
)

// FailingRoute is a route whose requests are failing.
type FailingRoute struct {
	routeKey
	onset
	count requestCount // since the onset, within RequestHistory
}

// routeKey identifies a route of an app. The route "" stands for all requests to the service.
type routeKey struct {
	service api.ServiceName
	route   string
}

// onset describes how a route began to fail.
type onset struct {
	since      time.Time
	regressed  bool             // it used to work, and the failures are not isolated ones
	deployment api.DeploymentID // whose release has been failing from the start; "" for none
	baseline   requestCount     // before that deployment, or else before the failures
}

// JudgeRequests returns an app's failing routes. series has the app's samples of requests.CountMetric. known is the
// previous result, which remembers the onsets that series no longer shows.
func JudgeRequests(
	v *state.View, app api.AppName, series []api.MetricsSeries, known []FailingRoute, now time.Time,
) (found []FailingRoute) {
	earlier := map[routeKey]onset{}
	for _, f := range known {
		earlier[f.routeKey] = f.onset
	}
	everything, widespread := timelines(series, true, now), timelines(series, false, now)
	for key, all := range everything {
		before, open := earlier[key]
		var o onset
		if before.regressed || !tooBroad(key, widespread, now) {
			o = regression(v, app, widespread[key], all, before, now)
		}
		if !o.regressed && (open || !tooBroad(key, everything, now)) {
			o.since = all.failingSince(now)
		}
		if !o.since.IsZero() {
			found = append(found, FailingRoute{key, o, all[len(all.before(o.since)):].sum()})
		}
	}
	return found
}

// tooBroad reports whether a key stands for a whole service, although one of its routes has enough failures to be
// judged by itself.
func tooBroad(whole routeKey, all map[routeKey]timeline, now time.Time) bool {
	if whole.route != "" {
		return false
	}
	for key, l := range all {
		if key.service == whole.service && key != whole && l.judged(now).sum().failed() >= FailuresMin {
			return true
		}
	}
	return false
}

// regression returns the onset of a route that used to work and is failing now. For any other route, it is zero.
// l is its timeline without the isolated failures.
func regression(v *state.View, app api.AppName, l, all timeline, known onset, now time.Time) onset {
	failing, recent := l.failing(now)
	if len(failing) == 0 {
		return onset{}
	}
	o := onset{since: failing[0].at, regressed: true, baseline: l.before(failing[0].at).usual()}
	forgotten := o.baseline.total == 0 || now.Sub(o.since) > RequestHistory/2
	if forgotten && known.regressed && recent.worseThan(known.baseline) {
		return known
	}
	// On a quiet route, the usual errors are often isolated ones. A few of those count as usual, but not a bad client's.
	usual := o.baseline
	usual.byApp += min(FailuresMin, all.before(o.since).sum().failed()-l.before(o.since).sum().failed())
	if !recent.worseThan(usual) {
		return onset{}
	}
	// A release under which the route has worked is not named, however recent it is.
	if d := firstSuspect(v, app, o.since, l); d != nil {
		before := l.before(d.Created.Add(time.Millisecond)).usual()
		after := l.before(o.since).between(d.Ended.Add(sampleSpan), now).sum()
		if before.ok > 0 && !(d.Status.Ended() && after.betterThan(failing.sum().share())) {
			o.deployment = d.ID
			o.baseline = before
		}
	}
	return o
}

// firstSuspect is deploymentBefore. But if another deployment came just before that one, and no sample shows that the
// route worked in between, either may be at fault. It then returns the first.
func firstSuspect(v *state.View, app api.AppName, at time.Time, all timeline) *api.Deployment {
	d := deploymentBefore(v, app, at)
	for d != nil {
		earlier := deploymentBefore(v, app, d.Created.Add(-time.Nanosecond))
		if earlier == nil || at.Sub(earlier.Ended) > judgedMin {
			break
		}
		if between := all.between(earlier.Ended.Add(sampleSpan), d.Created); between.sinceLastFailure().sum().total > 0 {
			break
		}
		d = earlier
	}
	return d
}

// deploymentBefore returns the deployment that brought a new release just before a time, or nil.
func deploymentBefore(v *state.View, app api.AppName, at time.Time) *api.Deployment {
	for d := range v.Deployments(app) {
		switch {
		case d.Created.After(at), d.Status.Ended() && d.Status != api.DeploySucceeded:
		case d.Previous == "", d.Previous == d.Release, d.Status.Ended() && at.Sub(d.Ended) > suspectFor:
			return nil
		default:
			return d
		}
	}
	return nil
}

// timelines adds up the series of all nodes by route, and by service. It leaves out the requests that were shed or
// found no copy, because the service's own trouble reports those. Unless withIsolated is set, it also leaves out
// isolated failures, and routes that never worked do not count towards their service.
func timelines(series []api.MetricsSeries, withIsolated bool, now time.Time) map[routeKey]timeline {
	worked := map[routeKey]bool{}
	for _, s := range series {
		if s.Labels["result"] == requests.OK.String() && len(s.Points) > 0 {
			worked[routeOf(s)] = true
		}
	}
	counts := map[routeKey]map[int64]requestCount{}
	for _, s := range series {
		result, ok := requests.ParseResult(s.Labels["result"])
		if !ok || result == requests.Shed || result == requests.Unavailable || s.Labels["route"] == requests.NotFound ||
			!withIsolated && s.Labels[requests.IsolatedLabel] != "" {
			continue
		}
		route := routeOf(s)
		keys := []routeKey{route}
		if route.route != "" && (withIsolated || worked[route]) {
			keys = append(keys, routeKey{service: route.service})
		}
		for _, key := range keys {
			if counts[key] == nil {
				counts[key] = map[int64]requestCount{}
			}
			addPoints(counts[key], result, s.Points)
		}
	}
	out := map[routeKey]timeline{}
	for key, byTime := range counts {
		for _, at := range slices.Sorted(maps.Keys(byTime)) {
			out[key] = append(out[key], requestSample{time.UnixMilli(at), byTime[at]})
		}
		out[key].excuseLeavers(now)
	}
	return out
}

func routeOf(s api.MetricsSeries) routeKey {
	key := routeKey{api.ServiceName(s.Labels["service"]), s.Labels["route"]}
	if key.route == requests.Unrecorded {
		key.route = ""
	}
	return key
}

func addPoints(byTime map[int64]requestCount, result requests.Result, points []api.MetricsPoint) {
	for _, p := range points {
		c := byTime[p.At.UnixMilli()]
		c.total += p.Value
		switch result {
		case requests.OK:
			c.ok += p.Value
		case requests.AppError:
			c.byApp += p.Value
		case requests.RouterError:
			c.byRouter += p.Value
		case requests.Unanswered:
			c.unanswered += p.Value
		}
		byTime[p.At.UnixMilli()] = c
	}
}
