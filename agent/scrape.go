package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"slipway/api"
	"slipway/internal/history"
)

const (
	scrapeEvery = 10 * time.Second
	// within is how long a process may take to answer, bytesMax how long its answer may be, and seriesMax how many series
	// of it are kept.
	within    = 5 * time.Second
	bytesMax  = 4 << 20
	seriesMax = 1000
	// problemMax limits the text of a problem, in characters.
	problemMax = 200
)

// client connects to processes only: it follows no redirect, which could lead elsewhere, and uses no proxy.
var client = &http.Client{
	Timeout:       within,
	Transport:     &http.Transport{MaxIdleConnsPerHost: 1, IdleConnTimeout: 3 * scrapeEvery},
	CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
}

// scrapeStore keeps samples.
type scrapeStore interface {
	AddWithin(at time.Time, share history.Share, samples []history.Sample) error
}

// scrapeMetrics reads the metrics of the process of an assignment, at its address, until ctx ends. It writes a note
// into the log of the process when a problem begins.
func (w *processObserver) scrapeMetrics(ctx context.Context, a *api.Assignment, addr string) {
	tick := time.NewTicker(scrapeEvery)
	defer tick.Stop()
	for noted := false; ; {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		samples, problem := read(ctx, a, addr, w.node)
		if ctx.Err() != nil {
			return // the process ends
		}
		var share history.Share
		if w.app != nil {
			app := w.app(a.App)
			share = history.Share{Owner: string(app.Team), Max: app.Series}
		}
		_ = w.metrics.AddWithin(time.Now(), share, samples) // the store logs when it cannot save
		if problem != "" && !noted {
			w.Note(a.Process, "metrics: "+problem)
		}
		noted = problem != ""
	}
}

// read reads the metrics once. Each series gets the labels app, service, process and instance, the name of the node.
// Like Prometheus, it adds a metric "up", which is 0 if the process did not answer. Two more say how many series were
// left out, and what the problem is.
func read(ctx context.Context, a *api.Assignment, addr, node string) (samples []history.Sample, problem string) {
	labels := []string{"app", string(a.App), "service", string(a.Service), "process", string(a.Process), "instance", node}
	page, up := a.Spec.Metrics, 1.0
	var metrics []history.Metric
	text, err := fetch(ctx, "http://"+net.JoinHostPort(addr, strconv.Itoa(page.Port))+page.Path)
	if err == nil {
		metrics, err = history.ReadPage(text, labels)
	}
	samples, left, problem := fit(metrics)
	if err != nil {
		path := cmp.Or(a.Written[page.Path], page.Path)
		up, problem = 0, fmt.Sprintf("%s on port %d cannot be read: %v", path, page.Port, rootCause(err))
	}
	own := func(name string, value float64, more ...string) history.Sample {
		return history.Sample{Labels: history.Key(slices.Concat([]string{"__name__", name}, labels, more)...), Value: value}
	}
	if problem != "" {
		problem = strings.ToValidUTF8(fmt.Sprintf("%.*s", problemMax, problem), "?")
		samples = append(samples, own("scrape_problem", 1, "problem", problem))
	}
	return append(samples, own("up", up), own("scrape_series_left_out", float64(left))), problem
}

// fit keeps the smallest metrics that fit into seriesMax, and names the others. It keeps no part of a metric: a sum of
// that would be wrong, and nobody would notice.
func fit(metrics []history.Metric) (samples []history.Sample, left int, problem string) {
	var names []string
	for _, m := range metrics {
		switch {
		case m.Name == "up" || m.Name == "scrape_problem" || m.Name == "scrape_series_left_out": // those of the rack
		case len(samples)+len(m.Samples) <= seriesMax:
			samples = append(samples, m.Samples...)
		default:
			names, left = append(names, m.Name), left+len(m.Samples)
		}
	}
	if left > 0 {
		slices.Reverse(names)
		problem = fmt.Sprintf("a copy may have %d series, so the largest metrics are left out: %s", seriesMax,
			strings.Join(names, ", "))
	}
	return samples, left, problem
}

// rootCause returns an error without the addresses around it, which differ each time.
func rootCause(err error) error {
	for errors.Unwrap(err) != nil {
		err = errors.Unwrap(err)
	}
	return err
}

// errLong is the error for an answer above bytesMax.
var errLong = fmt.Errorf("the answer is longer than %s", api.Bytes(bytesMax))

func fetch(ctx context.Context, url string) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	req.Header.Set("Accept", "text/plain;version=0.0.4")
	resp, err := client.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("status %s", resp.Status)
	}
	text, err := io.ReadAll(io.LimitReader(resp.Body, bytesMax+1))
	if len(text) > bytesMax {
		return nil, errLong
	}
	return text, err
}
