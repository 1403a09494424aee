package troubles_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/agent/router/stats"
	"slipway/api"
	"slipway/e2e/need"
	"slipway/internal/requests"
	"slipway/raftstore/state"
	"slipway/server/steps/alerts"
	"slipway/server/troubles"
)

const sampleEvery = 15 * time.Second

// flow is a stream of requests of one kind.
type flow struct {
	method     string
	path       func() string
	client     func() string
	perSecond  float64
	errorRate  float64
	okStatus   int // 0 means 200
	from, till time.Duration
}

// site sends generated requests through the routers' statistics, the leader's search and a real alert channel.
type site struct {
	*rack
	random   *rand.Rand
	routers  []stats.Service
	flows    []*flow
	elapsed  time.Duration
	outage   bool // every request fails
	series   map[[4]string]*api.MetricsSeries
	watch    *alerts.Watch
	seen     []api.Trouble // at any time
	messages []api.Message
}

var pager = api.ChannelKey{Name: "pager"}

// newSite returns a shop with one or three routers, and between 3 and 300 requests a minute from many visitors.
func newSite(t *testing.T, seed int) *site {
	s := &site{
		rack: running(t), random: rand.New(rand.NewPCG(uint64(seed), 0)),
		routers: make([]stats.Service, 1+seed%2*2), series: map[[4]string]*api.MetricsSeries{},
	}
	s.watch = alerts.NewWatch(s.Now())
	channel := state.Channel{Channel: api.Channel{ChannelKey: pager, Kind: "slack"}, Sealed: []byte("s")}
	s.apply(state.PutChannel{Channel: channel})
	rate := s.between(0.05, 5)
	s.flows = []*flow{
		{method: "POST", path: fixed("/checkout"), client: s.anyOf(200), perSecond: rate / 10},
		{method: "GET", path: fixed("/search"), client: s.anyOf(200), perSecond: rate / 5},
		{method: "GET", path: fixed("/"), client: s.anyOf(200), perSecond: rate / 3},
		{method: "GET", path: s.below("/products/", 300), client: s.anyOf(200), perSecond: rate / 3},
		{method: "GET", path: s.below("/", 30), client: s.anyOf(200), perSecond: rate / 30},
	}
	return s
}

func fixed(text string) func() string { return func() string { return text } }

// between returns a number that is equally likely to be in each order of magnitude.
func (s *site) between(low, high float64) float64 {
	return low * math.Pow(high/low, s.random.Float64())
}

func (s *site) minutes(low, high int) time.Duration {
	return time.Duration(low+s.random.IntN(high-low+1)) * time.Minute
}

// anyOf returns the addresses of a new group of clients.
func (s *site) anyOf(clients int) func() string {
	network := fmt.Sprintf("10.%d.%d.", s.random.IntN(256), s.random.IntN(256))
	return func() string { return fmt.Sprint(network, s.random.IntN(clients)) }
}

// below returns paths that end in one of some words.
func (s *site) below(prefix string, words int) func() string {
	return func() string {
		n := s.random.IntN(words)
		return prefix + string([]byte{"klmnprstvz"[n%10], "aeiou"[n/10%5], "klmnprstvz"[n/50%10], 'o'})
	}
}

// sometime adds a flow that begins in the first 100 minutes.
func (s *site) sometime(f flow, lasts time.Duration) {
	f.from = s.minutes(0, 100)
	f.till = f.from + lasts
	s.flows = append(s.flows, &f)
}

func (s *site) run(d time.Duration) {
	for range d / sampleEvery {
		s.elapsed += sampleEvery
		for _, f := range s.flows {
			if s.elapsed > f.from && (f.till == 0 || s.elapsed <= f.till) {
				s.send(f)
			}
		}
		s.skip(sampleEvery)
		s.judge()
		s.notify()
	}
}

func (s *site) send(f *flow) {
	for at := s.random.ExpFloat64(); at < f.perSecond*sampleEvery.Seconds(); at += s.random.ExpFloat64() {
		o := stats.Outcome{Status: max(200, f.okStatus), Begun: s.Now(), Client: f.client()}
		if o.Status >= 400 {
			o.Result = requests.ClientError
		}
		if s.random.Float64() < f.errorRate || s.outage {
			o.Result, o.Status = requests.AppError, 500
		}
		req := s.routers[s.random.IntN(len(s.routers))].Begin(f.method, f.path())
		req.End(o)
	}
}

// judge stores the routers' counts as nodes do, and judges them as the leader does.
func (s *site) judge() {
	for i := range s.routers {
		for _, c := range s.routers[i].Take(api.ServiceKey{}) {
			for result, n := range c.Results {
				name, isolated := requests.Result(result).String(), c.Isolated[result]
				s.store([4]string{fmt.Sprint(i), c.Route, name, ""}, n-isolated)
				s.store([4]string{fmt.Sprint(i), c.Route, name, "true"}, isolated)
			}
		}
	}
	var series []api.MetricsSeries
	for _, one := range s.series {
		for len(one.Points) > 0 && s.Now().Sub(one.Points[0].At) > troubles.RequestHistory {
			one.Points = one.Points[1:]
		}
		series = append(series, *one)
	}
	s.in.Failing = map[api.AppName][]troubles.FailingRoute{
		"shop": troubles.JudgeRequests(s.State.View(), "shop", series, s.in.Failing["shop"], s.Now()),
	}
}

func (s *site) store(key [4]string, n uint64) {
	if n == 0 {
		return
	}
	if s.series[key] == nil {
		labels := map[string]string{"service": "web", "route": key[1], "result": key[2], requests.IsolatedLabel: key[3]}
		s.series[key] = &api.MetricsSeries{Labels: labels}
	}
	s.series[key].Points = append(s.series[key].Points, api.MetricsPoint{At: s.Now(), Value: float64(n)})
}

func (s *site) notify() {
	s.in.Now = s.Now()
	found := troubles.Find(s.State.View(), s.in)
	s.seen = append(s.seen, found...)
	for ago := sampleEvery - alerts.Every; ago >= 0; ago -= alerts.Every {
		s.watch.Look(found, s.Now().Add(-ago))
	}
	s.apply(alerts.Step(s.State.View(), s.watch, func(api.AppName) ([]alerts.Value, bool) { return nil, true })...)
	for {
		m, ok := s.State.View().NextMessage(pager)
		if !ok {
			return
		}
		s.messages = append(s.messages, *m)
		s.apply(state.NoteDelivery{Channel: pager, Message: m.ID})
	}
}

func (s *site) release() { s.deploy(func(*api.Release) {}) }

// paged returns the urgent messages that contain a text.
func (s *site) paged(text string) (summaries []string) {
	for _, m := range s.messages {
		if m.Urgent && m.Type != api.MessageOver && strings.Contains(fmt.Sprint(m.Summary, m.Evidence), text) {
			summaries = append(summaries, m.Summary)
		}
	}
	return summaries
}

// blamed returns the first trouble that named a release or suggested undoing one, or "".
func (s *site) blamed() string {
	for _, t := range s.seen {
		if strings.Contains(t.Summary, "with v") || strings.Contains(t.Advice, "rollback") {
			return t.Summary + ". " + t.Advice
		}
	}
	return ""
}

// addNoise adds a random choice of what happens to every site.
func (s *site) addNoise() {
	search := s.flows[1]
	if s.random.IntN(2) == 0 {
		search.errorRate = s.between(0.01, 0.05)
	}
	for _, f := range []flow{
		{path: s.below("/wp-admin/", 400), client: s.anyOf(1), okStatus: 404, errorRate: 0.02}, // a scanner
		{path: fixed("/cgi-bin/login"), client: s.anyOf(1), errorRate: 1},                      // one that gets a 500
		{path: s.below("/x", 400), client: s.anyOf(50), errorRate: 1},                          // a botnet
		{path: s.below("/cgi-bin/", 3), client: s.anyOf(50), errorRate: 1},                     // one with few paths
		{path: fixed("/search?q=%00"), client: s.anyOf(1), errorRate: 1},                       // one bad client
		{path: s.below("/products/", 500), client: s.anyOf(1), errorRate: 0.3},                 // a crawler
		{path: search.path, client: search.client, errorRate: search.errorRate},                // a burst of visitors
	} {
		if s.random.IntN(3) == 0 {
			f.method = "GET"
			f.perSecond = s.between(0.05, 3)
			s.sometime(f, s.minutes(2, 40))
		}
	}
}

// TestOrdinaryDaysPageNobody runs the two eventful hours of each day. They have scanners, bad clients, a steady few
// percent of errors, bursts of visitors, a short burst of errors, and releases that change nothing.
func TestOrdinaryDaysPageNobody(t *testing.T) {
	days := need.Size(6, 1000)
	var paged, blamed int
	for seed := range days {
		s := newSite(t, seed)
		s.addNoise()
		burst := s.random.IntN(8)
		for part := range 4 {
			s.run(s.minutes(20, 40))
			if part == burst {
				s.outage = true
				s.run(sampleEvery)
				s.outage = false
			} else if part < 3 {
				s.release()
			}
		}
		if pages := s.paged(""); len(pages) > 0 {
			paged++
			t.Errorf("seed %d pages: %q", seed, pages)
		}
		if text := s.blamed(); text != "" {
			blamed++
			t.Errorf("seed %d blames a release: %s", seed, text)
		}
	}
	t.Logf("of %d days, %d paged somebody and %d blamed a release", days, paged, blamed)
}

// breakCheckout lets an ordinary hour pass in which another route begins to fail. Then it deploys a release, and lets
// between a fifth and all of the checkouts fail after a delay.
func (s *site) breakCheckout(delay time.Duration) {
	checkout := s.flows[0]
	checkout.perSecond = s.between(0.3, 3)
	s.addNoise()
	s.run(20 * time.Minute)
	other := s.flows[2]
	if s.random.IntN(2) == 0 {
		other = &flow{method: "GET", path: fixed("/cgi-bin/status"), client: s.anyOf(1)}
		s.flows = append(s.flows, other)
	}
	other.perSecond = max(other.perSecond, 0.1)
	other.errorRate = 1
	s.run(20 * time.Minute)
	s.release()
	s.run(delay)
	s.seen = nil
	checkout.errorRate = s.between(0.2, 1)
	s.run(8 * time.Minute)
}

func TestOrdinaryDaysDoNotHideABrokenRelease(t *testing.T) {
	days := need.Size(4, 200)
	missed := 0
	for seed := range days {
		s := newSite(t, seed)
		s.breakCheckout(0)
		advised := slices.ContainsFunc(s.seen, func(t api.Trouble) bool { return strings.Contains(t.Advice, "rollback v1") })
		if len(s.paged("of POST /checkout requests are failing, starting with v2")) != 1 || !advised {
			missed++
			t.Errorf("seed %d sends %q", seed, s.paged(""))
		}
	}
	t.Logf("of %d broken releases, %d were not named in exactly one urgent message", days, missed)
}

func TestOrdinaryDaysBlameNoReleaseForALaterFault(t *testing.T) {
	days := need.Size(4, 200)
	var missed, blamed int
	for seed := range days {
		s := newSite(t, seed)
		s.breakCheckout(s.minutes(4, 14))
		if len(s.paged("POST /checkout")) == 0 {
			missed++
			t.Errorf("seed %d sends %q", seed, s.paged(""))
		}
		if text := s.blamed(); text != "" {
			blamed++
			t.Errorf("seed %d blames a release: %s", seed, text)
		}
	}
	t.Logf("of %d faults soon after a release, %d paged nobody and %d were blamed on it", days, missed, blamed)
}

// TestAnAppWithOneClientIsStillWatched has an office behind one address. The routers store none of its paths.
func TestAnAppWithOneClientIsStillWatched(t *testing.T) {
	s := newSite(t, 0)
	office := s.anyOf(1)
	s.flows = []*flow{
		{method: "GET", path: fixed("/reports"), client: office, perSecond: 0.5},
		{method: "GET", path: fixed("/cgi-bin/login"), client: office, perSecond: 0.1, errorRate: 1, from: 5 * time.Minute},
	}
	s.run(20 * time.Minute)
	if pages := s.paged(""); len(pages) > 0 || len(s.messages) != 1 {
		t.Fatalf("for a path that never worked: %+v", s.messages)
	}
	s.release()
	s.flows[0].errorRate = 1
	s.run(3 * time.Minute)
	if len(s.paged("of GET /* requests are failing, starting with v2")) != 1 {
		t.Errorf("for a broken release: %+v", s.messages)
	}
}
