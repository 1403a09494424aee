package logdrains

import (
	"encoding/json"
	"fmt"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/endpoint"
	"slipway/e2e/awsfake"
)

// logsAt returns a target for a group of the fake, which listens on this machine.
func logsAt(t *testing.T, cloud *awsfake.Cloud, options string) target {
	t.Helper()
	s := httptest.NewServer(cloud)
	t.Cleanup(s.Close)
	to, err := newTarget(api.DrainTarget{
		URL:     "cloudwatch:///slipway/apps?region=" + awsfake.Region + "&access-key=" + awsfake.AccessKey + options + "&endpoint=" + url.QueryEscape(s.URL),
		Headers: map[string]string{endpoint.SecretKey: awsfake.SecretKey},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(to.Close)
	return to
}

// linesAt returns a line for each time, relative to now.
func linesAt(text string, ago ...time.Duration) (lines []logLine) {
	for i, l := range some(len(ago)) {
		l.At, l.Text = time.Now().Add(-ago[i]), []byte(text)
		lines = append(lines, l)
	}
	return lines
}

// numbersOf returns the numbers of the lines that the fake has of a node.
func numbersOf(t *testing.T, g awsfake.LogGroup, stream string) (seqs []int) {
	t.Helper()
	for _, m := range g.Streams[stream] {
		var l plain
		if err := json.Unmarshal([]byte(m), &l); err != nil || l.App != "shop" || l.Process != "p1" {
			t.Errorf("a line is %.200q, %v", m, err)
		}
		seqs = append(seqs, int(l.Seq))
	}
	return seqs
}

// TestCloudWatch: the group and the stream of the node are made when they are missing. Lines arrive in order of time, however
// long ago they were written and however large they are together. AWS refuses very old ones, and those from the future.
func TestCloudWatch(t *testing.T) {
	cloud := awsfake.New(time.Now)
	to := logsAt(t, cloud, "&days=30")
	if o := to.Send(t.Context(), linesAt("a", time.Second, time.Minute, time.Hour)); o.Verdict != batchAccepted {
		t.Fatalf("%+v", o)
	}
	days := 24 * time.Hour
	o := to.Send(t.Context(), linesAt(strings.Repeat("\x01", 60<<10), 0, 3*days, 2*days+time.Hour, 20*days, -3*time.Hour, time.Second))
	if o.Verdict != batchPartly || o.Refused != 2 || len(o.Again) > 0 || !strings.Contains(o.Problem, "check the clock of the node") {
		t.Errorf("old and new lines: %+v", o)
	}
	g := cloud.LogGroup("/slipway/apps")
	if got := numbersOf(t, g, "node-1"); g.Days != 30 || !slices.Equal(got, []int{3, 2, 1, 2, 3, 6, 1}) {
		t.Errorf("%d days, lines %d", g.Days, got)
	}
}

// TestCloudWatchRefuses: lines wait while AWS refuses calls, and a problem says why. What AWS has is not sent again.
func TestCloudWatchRefuses(t *testing.T) {
	for fault, want := range map[awsfake.Fault]string{
		awsfake.Denied:   "is not authorized to perform: logs:PutLogEvents; give the keys of the log drain the rights that docs/reference/logs.md lists (request request-1)",
		awsfake.Expired:  "; add the log drain again with other keys (request request-1)",
		awsfake.Throttle: "AWS refuses: ThrottlingException: Rate exceeded; the log drain tries again (request request-1)",
	} {
		cloud := awsfake.New(time.Now)
		cloud.Fault = func(string) awsfake.Fault { return fault }
		if o := logsAt(t, cloud, "").Send(t.Context(), linesAt("a", 0)); o.Verdict != sendAgain || !strings.HasSuffix(o.Problem, want) {
			t.Errorf("%s: %+v, want %s", fault, o, want)
		}
	}
	cloud := awsfake.New(time.Now)
	to := logsAt(t, cloud, "")
	calls := 0
	cloud.Fault = func(action string) awsfake.Fault {
		if action == "logs:PutLogEvents" {
			calls++
		}
		if calls == 3 { // the first finds no stream
			return awsfake.Throttle
		}
		return awsfake.None
	}
	o := to.Send(t.Context(), linesAt("a", time.Hour, 50*time.Hour, 0))
	if got := numbersOf(t, cloud.LogGroup("/slipway/apps"), "node-1"); o.Verdict != batchPartly || o.Refused != 0 || !slices.Equal(o.Again, []int{0, 2}) || !slices.Equal(got, []int{2}) {
		t.Errorf("after the first of two calls: %+v, and AWS has %d", o, got)
	}
}

// TestURLsOfCloudWatch: the URL has the group and its options. What is shown of it has no keys.
func TestURLsOfCloudWatch(t *testing.T) {
	headers := map[string]string{endpoint.SecretKey: "hidden"}
	good := api.DrainTarget{URL: "cloudwatch://shop/web?region=eu-west-1&access-key=AKIATEST&days=7", Headers: headers}
	e, err := endpoint.Of(good)
	if want := (endpoint.Logs{Group: "shop/web", Region: "eu-west-1", AccessKey: "AKIATEST", Days: 7}); err != nil || e.Logs != want || endpoint.Public(good) != "cloudwatch://shop/web" {
		t.Errorf("%+v, %v, shown as %s", e, err, endpoint.Public(good))
	}
	for i, bad := range []string{
		"cloudwatch://?region=eu-west-1&access-key=AKIATEST", "cloudwatch://a:hidden@shop?region=eu-west-1&access-key=AKIATEST",
		"cloudwatch://shop?access-key=AKIATEST", "cloudwatch://shop?region=eu-west-1", "cloudwatch://shop?region=eu-west-1&access-key=AKIATEST&days=8",
		"cloudwatch://shop?region=eu-west-1&access-key=AKIATEST&hidden=1&endpoint=ftp://x",
	} {
		if _, err := endpoint.Of(api.DrainTarget{URL: bad, Headers: headers}); err == nil || strings.Contains(err.Error(), ":hidden") {
			t.Errorf("%d %s: %v", i, bad, err)
		}
	}
	good.Headers = nil
	if _, err := endpoint.Of(good); err == nil || !strings.Contains(fmt.Sprint(err), "--header Secret-Key < secret") {
		t.Errorf("without the secret key: %v", err)
	}
}

// TestCloudWatchWithARole: a node needs no keys but those of its machine. Without a role, its lines wait.
func TestCloudWatchWithARole(t *testing.T) {
	cloud := awsfake.New(time.Now)
	cloud.GiveRole(t)
	s := httptest.NewServer(cloud)
	t.Cleanup(s.Close)
	send := func() outcome {
		to, err := newTarget(api.DrainTarget{
			URL: "cloudwatch:///slipway/apps?access-key=role&region=" + awsfake.Region + "&endpoint=" + url.QueryEscape(s.URL)})
		if err != nil {
			t.Fatal(err)
		}
		defer to.Close()
		return to.Send(t.Context(), linesAt("a", time.Second))
	}
	if o := send(); o.Verdict != batchAccepted || len(cloud.LogGroup("/slipway/apps").Streams["node-1"]) != 1 {
		t.Errorf("%+v", o)
	}
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	if o := send(); o.Verdict != sendAgain || !strings.Contains(o.Problem, "attach an instance profile") {
		t.Errorf("without a role: %+v", o)
	}
}
