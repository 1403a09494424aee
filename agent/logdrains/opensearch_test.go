package logdrains

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/need"
)

// openSearch is the URL of an OpenSearch without logins that the test may change.
var openSearch = os.Getenv("SLIPWAY_OPENSEARCH")

// TestOpenSearch causes the troubles of a real OpenSearch, and repairs them. Lines wait, and then arrive once. Only a
// line that does not fit the index is dropped.
func TestOpenSearch(t *testing.T) {
	need.Long(t)
	if openSearch == "" {
		need.Missing(t, "an OpenSearch that it may change: set SLIPWAY_OPENSEARCH to its URL")
	}
	const lines, closed = 1500, "PUT /X {}\nPOST /X/_close"
	for name, c := range map[string]struct{ cause, repair string }{
		"blocked":   {`PUT /X {"settings":{"index.blocks.write":true}}`, `PUT /X/_settings {"index.blocks.write":false}`},
		"disk-full": {`PUT /X {"settings":{"index.blocks.read_only_allow_delete":true}}`, `PUT /X/_settings {"index.blocks.read_only_allow_delete":null}`},
		"closed":    {closed, "POST /X/_open"},
		"pipeline":  {`PUT /X {"settings":{"index.default_pipeline":"X"}}`, `PUT /_ingest/pipeline/X {"processors":[]}`},
		"shards":    {`PUT /_cluster/settings {"transient":{"cluster.max_shards_per_node":1}}`, `PUT /_cluster/settings {"transient":{"cluster.max_shards_per_node":null}}`},
		"missing":   {`PUT /_cluster/settings {"transient":{"action.auto_create_index":false}}`, `PUT /_cluster/settings {"transient":{"action.auto_create_index":null}}`},
		"alias":     {`PUT /X-1 {"aliases":{"X":{"is_write_index":false}}}`, `PUT /X-1/_alias/X {"is_write_index":true}`},
		"mapping":   {`PUT /X {"mappings":{"properties":{"message":{"type":"long"}}}}`, ""},
	} {
		t.Run(name, func(t *testing.T) {
			index, f := fmt.Sprintf("%s-%d", name, time.Now().Unix()), files{t.TempDir()}
			askOpenSearch(t, index, c.cause)
			numbered(t, f, lines)
			to, err := newTarget(api.DrainTarget{URL: openSearch + "/" + index + "/_bulk"})
			if err != nil {
				t.Fatal(err)
			}
			d, stop := start(t, f, to, yesterday())
			defer stop()
			counts := until(t, d, "a problem", func(c api.DrainCounts) bool { return c.Problem != "" })
			if t.Log(counts.Problem); c.repair == "" {
				if counts = until(t, d, "all lines", done(lines)); counts.Sent > 0 {
					t.Errorf("the drain has %+v", counts)
				}
				return
			}
			askOpenSearch(t, index, c.repair)
			counts = until(t, d, "all lines", done(lines))
			if has := askOpenSearch(t, index, "POST /X/_refresh\nGET /X/_count"); counts.Dropped > 0 || !strings.Contains(has, fmt.Sprintf(`"count":%d,`, lines)) {
				t.Errorf("the index has %s, the drain %+v", has, counts)
			}
		})
	}
}

// askOpenSearch makes a request for each line, in which X stands for the index, and returns the last answer.
func askOpenSearch(t *testing.T, index, requests string) string {
	t.Helper()
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	var answer []byte
	for line := range strings.SplitSeq(strings.ReplaceAll(requests, "X", index), "\n") {
		words := strings.SplitN(line+" ", " ", 3)
		r, err := http.NewRequestWithContext(t.Context(), words[0], openSearch+words[1], strings.NewReader(words[2]))
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("Content-Type", "application/json")
		res, err := client.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		answer, err = io.ReadAll(res.Body)
		if res.Body.Close(); err != nil || res.StatusCode != http.StatusOK {
			t.Fatalf("%s: %s %s %v", line, res.Status, answer, err)
		}
	}
	return string(answer)
}
