package bubble

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
)

// TestRunHasASizeOfItsOwn: a one-off reserves the CPU and memory that its caller asks for, not those of the service.
func TestRunHasASizeOfItsOwn(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		succeeded(r, r.deploy("shop", shop+"    scale:\n      memory: 256\n      limit:\n        memory: 512\n"))
		reserved := func() api.Amount {
			n, err := r.Node(r.ctx, "n1")
			r.must(n, err)
			return n.Used
		}
		before := reserved()
		p, err := r.Run(r.ctx, "shop", client.Run{Service: "web", Command: []string{"app"}, Detach: true, CPU: 100, Memory: 2 * api.GiB})
		r.must(p, err)
		r.await("one-off", time.Minute, func() bool { return reserved() != before })
		if got := reserved().Sub(before); got.CPU != 100 || got.Memory != 2*api.GiB {
			t.Errorf("the one-off reserves %+v", got)
		}
		r.await("limit of its own", time.Minute, func() bool { // not that of the service, which is lower
			return r.machines["n1"].engine.MemoryLimit(p.ID) == 2*api.GiB
		})
		for _, c := range []struct {
			run  client.Run
			says string
		}{
			{client.Run{Service: "web", Memory: 1}, "memory 1 B is not within 4 MiB"},
			{client.Run{Service: "web", CPU: -1}, "cpu -1 is not within 1 to"},
		} {
			if _, err := r.Run(r.ctx, "shop", c.run); api.CodeOf(err) != api.CodeInvalid || !strings.Contains(err.Error(), c.says) {
				t.Errorf("%+v: %v", c.run, err)
			}
		}
	})
}

// TestConvoxRunTakesTheFlagsOfV3: the process gets the memory limit, and its exit code can be read afterwards.
func TestConvoxRunTakesTheFlagsOfV3(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		c := newConvox(r)
		defer c.http.CloseIdleConnections()
		succeeded(r, r.deploy("shop", shop))
		run := ask{row: "POST /apps/{app}/services/{service}/processes", path: "/apps/shop/services/web/processes",
			want: `"id":"web-(p[a-z]{10})"`, learn: "run", headers: map[string]string{
				"Command": "app", "Memory": "128", "Memory-Limit": "1024", "Use-Service-Volume": "true", "Retain": "600",
			}}
		c.expect(run)
		r.await("limit of its own", time.Minute, func() bool {
			return r.machines["n1"].engine.MemoryLimit(api.ProcessID(c.known["run"])) == api.GiB
		})
		info := ask{row: "GET /apps/{app}/processes/{pid}", path: "/apps/shop/processes/web-{run}"}
		for code, status := range map[string]string{"0": "complete", "37": "failed"} {
			run.headers = map[string]string{"Command": "app exit " + code}
			c.expect(run)
			time.Sleep(time.Minute) // virtual
			info.want = `"exit-code":` + code + `,.*"status":"` + status + `"`
			c.expect(info)
		}
		run.headers = map[string]string{"Command": "app", "Memory": "512", "Memory-Limit": "256"}
		run.status, run.want, run.learn = 400, "^the memory limit of 256 MB is below", ""
		c.expect(run)
	})
}

// TestAStoppedRunHasNotSucceeded, although its program exits with 0 when it is told to stop.
func TestAStoppedRunHasNotSucceeded(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		c := newConvox(r)
		defer c.http.CloseIdleConnections()
		succeeded(r, r.deploy("shop", shop))
		r.types("slipway run web --detach --wait -a shop -- exit 0")
		out, err := r.tries("slipway run web --detach --wait --timeout 5s -a shop -- app")
		if err == nil {
			t.Fatalf("a one-off that has reached its time limit counts as a success:\n%s", out)
		}
		id := regexp.MustCompile(`OK, (p[a-z]{10})`).FindStringSubmatch(out)[1]
		p, err := r.Process(r.ctx, "shop", api.ProcessID(id))
		if err != nil || p.Exit == nil || *p.Exit != 0 || p.Status != "stopped" {
			t.Errorf("the process: %+v, %v", p, err)
		}
		_, text := c.send(ask{row: "GET /apps/{app}/processes/{pid}", path: "/apps/shop/processes/" + id}, c.tokens["read"])
		if strings.Contains(text, "exit-code") {
			t.Errorf("the Convox API reports an exit code: %s", text)
		}
	})
}

// TestRunOfAReleaseThatAddsADatabaseGetsAHint: the database starts only with the promotion.
func TestRunOfAReleaseThatAddsADatabaseGetsAHint(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		succeeded(r, r.deploy("shop", bare(1, "")))
		release := string(r.build("shop", atAWS("db: {type: postgres}"), api.BuildOptions{}))
		const hint = "hint: resource db is new in release R"
		hinted := func(code string) bool {
			out, _ := r.tries("slipway run web --release " + release + " -a shop -- exit " + code)
			return strings.Contains(out, hint)
		}
		if !hinted("1") || hinted("0") {
			t.Error("a run must get the hint if it fails, and only then")
		}
		c := newConvox(r)
		defer c.http.CloseIdleConnections()
		p, err := r.Run(r.ctx, "shop", client.Run{Service: "web", Command: []string{"app"}, Release: release, Detach: true})
		r.must(p, err)
		time.Sleep(time.Minute) // virtual
		c.expect(ask{row: "SOCKET /apps/{app}/processes/{pid}/exec", path: "/apps/shop/processes/" + string(p.ID) + "/exec",
			headers: map[string]string{"Command": "app exit 1", "Tty": "false"}, want: hint + `.*\r\n.*:1\n$`})
		succeeded(r, r.promote("shop", release))
		if hinted("1") {
			t.Error("a run gets the hint although the database runs")
		}
	})
}
