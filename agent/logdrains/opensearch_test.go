package logdrains

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/await"
	"slipway/e2e/need"
	"slipway/e2e/ports"
)

// startOpenSearch starts an OpenSearch without logins, and returns its URL. It runs as nobody, since it refuses root.
func startOpenSearch(t *testing.T) (url string) {
	const nobody = 65534
	programs, port := need.Conda(t, "opensearch=2.19.1", "openjdk=21"), ports.For(t, 2)
	dir, err := os.MkdirTemp("", "opensearch") // nobody cannot enter that of the test
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	settings := fmt.Sprintf(`{discovery.type: single-node, network.host: 127.0.0.1, http.port: %d, transport.port: %d,
  path.data: %s/data, path.logs: %[3]s/logs, cluster.routing.allocation.disk.threshold_enabled: false}`, port[0], port[1], dir)
	err = errors.Join(os.Chown(dir, nobody, nobody),
		os.MkdirAll(programs+"/libexec/opensearch/plugins", 0o755),
		os.WriteFile(dir+"/opensearch.yml", []byte(settings), 0o644),
		os.WriteFile(dir+"/jvm.options", []byte("-Xmx512m\n-XX:TieredStopAtLevel=1\n-Djava.io.tmpdir="+dir+"\n"), 0o644),
		os.WriteFile(dir+"/log4j2.properties", []byte("appender.out.type = Console\nappender.out.name = out\n"+
			"rootLogger.level = warn\nrootLogger.appenderRef.out.ref = out\n"), 0o644))
	if err != nil {
		t.Fatal(err)
	}
	server := exec.Command(programs + "/libexec/opensearch/bin/opensearch")
	server.Env = []string{"PATH=/usr/bin:/bin", "OPENSEARCH_JAVA_HOME=" + programs + "/lib/jvm",
		"OPENSEARCH_PATH_CONF=" + dir, "OPENSEARCH_TMPDIR=" + dir}
	server.Stdout, server.Stderr = t.Output(), t.Output()
	server.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Credential: &syscall.Credential{Uid: nobody, Gid: nobody}}
	if err := server.Start(); errors.Is(err, os.ErrPermission) {
		need.Missing(t, "a clone that the user nobody can read: clone it outside your home directory")
	} else if err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() {
		ended <- server.Wait()
		close(ended)
	}()
	t.Cleanup(func() {
		_ = syscall.Kill(-server.Process.Pid, syscall.SIGKILL) // it may have ended
		<-ended
	})
	url = fmt.Sprint("http://127.0.0.1:", port[0])
	awaitOpenSearch(t, url, ended)
	return url
}

// awaitOpenSearch waits until a server takes requests.
func awaitOpenSearch(t *testing.T, url string, ended <-chan error) {
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: time.Minute}
	await.For(t, "OpenSearch", 5*time.Minute, func() (string, bool) {
		select {
		case err := <-ended:
			t.Fatalf("OpenSearch has ended: %v", err)
		default:
		}
		res, err := client.Get(url + "/_cluster/health?wait_for_status=green")
		if err != nil {
			return err.Error(), false
		}
		res.Body.Close()
		return res.Status, res.StatusCode == http.StatusOK
	})
}

// TestOpenSearch causes the troubles of a real OpenSearch, and repairs them. Lines wait, and then arrive once. Only a
// line that does not fit the index is dropped.
func TestOpenSearch(t *testing.T) {
	need.Long(t)
	need.Root(t)
	openSearch := startOpenSearch(t)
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
			askOpenSearch(t, openSearch, index, c.cause)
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
			askOpenSearch(t, openSearch, index, c.repair)
			counts = until(t, d, "all lines", done(lines))
			if has := askOpenSearch(t, openSearch, index, "POST /X/_refresh\nGET /X/_count"); counts.Dropped > 0 || !strings.Contains(has, fmt.Sprintf(`"count":%d,`, lines)) {
				t.Errorf("the index has %s, the drain %+v", has, counts)
			}
		})
	}
}

// askOpenSearch makes a request for each line, in which X stands for the index, and returns the last answer.
func askOpenSearch(t *testing.T, openSearch, index, requests string) string {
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
