package agent

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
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
)

// client connects to processes only: it follows no redirect, which could lead elsewhere, and uses no proxy.
var client = &http.Client{
	Timeout:       within,
	Transport:     &http.Transport{MaxIdleConnsPerHost: 1, IdleConnTimeout: 3 * scrapeEvery},
	CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
}

// scrapeStore keeps samples.
type scrapeStore interface {
	Add(at time.Time, samples []history.Sample) error
}

// scrapeMetrics reads the metrics of the process of an assignment, at its address, until ctx ends.
func scrapeMetrics(ctx context.Context, a *api.Assignment, addr, node string, to scrapeStore) {
	tick := time.NewTicker(scrapeEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		if samples := read(ctx, a, addr, node); ctx.Err() == nil { // else the process ends
			_ = to.Add(time.Now(), samples) // the store logs when it cannot save
		}
	}
}

// read reads the metrics once. Each series gets the labels app, service, process and instance, the name of the node.
// Like Prometheus, it adds a metric "up", which is 0 if the process did not answer, and one with the number of series
// that were left out.
func read(ctx context.Context, a *api.Assignment, addr, node string) []history.Sample {
	labels := []string{"app", string(a.App), "service", string(a.Service), "process", string(a.Process), "instance", node}
	url := "http://" + net.JoinHostPort(addr, strconv.Itoa(a.Spec.Metrics.Port)) + a.Spec.Metrics.Path
	families, err := history.Text(func(ctx context.Context) ([]byte, error) { return fetch(ctx, url) })(ctx)
	samples, up := history.Samples(families, labels), 1.0
	if err != nil {
		up = 0
	}
	left := max(0, len(samples)-seriesMax)
	own := func(name string, value float64) history.Sample {
		return history.Sample{Labels: history.Key(append([]string{"__name__", name}, labels...)...), Value: value}
	}
	return append(samples[:len(samples)-left], own("up", up), own("scrape_series_left_out", float64(left)))
}

// errLong is the error for an answer above bytesMax.
var errLong = errors.New("the answer is too long")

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
