package troubles

import (
	"cmp"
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
	// A deployment is suspected of failures that begin within suspectFor of its end. They are compared with the
	// baselineSpan before it.
	suspectFor   = 15 * time.Minute
	baselineSpan = 15 * time.Minute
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
	deployment api.DeploymentID // that came just before; "" for none
	baseline   requestCount     // before that deployment
}

// JudgeRequests returns an app's failing routes, the one with the most failures first. series has the app's samples of
// requests.CountMetric. known is the previous result, which remembers the onsets that series no longer shows.
func JudgeRequests(
	v *state.View, app api.AppName, series []api.MetricsSeries, known []FailingRoute, now time.Time,
) (found []FailingRoute) {
	for key, all := range timelines(series) {
		all.excuseLeavers(now)
		failing := all.failing(now)
		if len(failing) == 0 {
			continue
		}
		f := FailingRoute{routeKey: key, onset: onset{since: failing[0].at}, count: failing.sum()}
		if now.Sub(f.since) < RequestHistory-suspectFor-baselineSpan {
			f.blame(firstSuspect(v, app, f.since, all), all)
		} else if i := slices.IndexFunc(known, func(k FailingRoute) bool { return k.routeKey == key }); i >= 0 {
			f.onset = known[i].onset
		}
		found = append(found, f)
	}
	slices.SortFunc(found, func(a, b FailingRoute) int {
		return cmp.Or(cmp.Compare(b.count.failed(), a.count.failed()), cmp.Compare(a.service, b.service),
			cmp.Compare(a.route, b.route))
	})
	return found
}

// blame attributes the failures to a deployment, if there is one, and the error rate has at least doubled with it.
func (f *FailingRoute) blame(d *api.Deployment, all timeline) {
	if d == nil {
		return
	}
	before := all.between(d.Created.Add(-baselineSpan), d.Created)
	baseline := before.sum()
	if sound := before.sinceLastFailure().sum(); sound.total*f.count.share() >= 2*FailuresMin {
		baseline = sound // earlier failures were over
	}
	if 2*baseline.share() <= f.count.share() {
		f.deployment = d.ID
		f.baseline = baseline
	}
}

// firstSuspect is deploymentBefore. But if another deployment came just before that one, and no sample shows that the
// route worked in between, either may be at fault. It then returns the first.
func firstSuspect(v *state.View, app api.AppName, at time.Time, all timeline) *api.Deployment {
	const sampleSpan = 15 * time.Second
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
// found no copy, because the service's own trouble reports those.
func timelines(series []api.MetricsSeries) map[routeKey]timeline {
	counts := map[routeKey]map[int64]requestCount{}
	for _, s := range series {
		result, ok := requests.ParseResult(s.Labels["result"])
		if !ok || result == requests.Shed || result == requests.Unavailable || s.Labels["route"] == requests.NotFound {
			continue
		}
		service := api.ServiceName(s.Labels["service"])
		for _, key := range []routeKey{{service, s.Labels["route"]}, {service, ""}} {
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
	}
	return out
}

func addPoints(byTime map[int64]requestCount, result requests.Result, points []api.MetricsPoint) {
	for _, p := range points {
		c := byTime[p.At.UnixMilli()]
		c.total += p.Value
		switch result {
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
