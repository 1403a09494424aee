package nomad

import (
	"cmp"
	"strings"

	"slipway/manifest/values"
	"slipway/source/draft"
)

// writeHealth writes the first check of some service blocks that a rack can make. main is the port that gets
// requests, or 0; it returns the main port of the service.
func (t *task) writeHealth(services []*node, main int64) int64 {
	done := false
	for _, s := range services {
		for _, check := range s.all("check") {
			if done {
				check.leave("a service has one health check")
				continue
			}
			var checked int64
			if checked, done = t.writeCheck(s, check); done {
				main = cmp.Or(main, checked)
			}
		}
	}
	if !done && main != 0 {
		t.out.Table("health").Flag("tcp", true) // the default would ask for /
	}
	return main
}

// writeCheck writes a check, and returns its port if it has one.
func (t *task) writeCheck(service, check *node) (port int64, ok bool) {
	probe, kind := draft.New(), strings.ToLower(t.text(check.get("type")))
	named := cmp.Or(check.get("port"), service.get("port"))
	p, path := t.portIn(named), "/"
	if kind == "http" {
		path += strings.TrimPrefix(t.fixed(check.get("path")), "/")
	}
	_, isPath := values.URLPath(path)
	runsIn := cmp.Or(t.peek(check.get("task")), t.peek(service.get("task")), t.node.label)
	switch {
	case kind == "script" && runsIn != t.node.label:
		check.leave("it runs in the task %.60q; move its service block into that task", runsIn)
		return 0, false
	case kind == "script" && check.get("command").is(scalar):
		var words []string
		for _, n := range append(check.get("command").items(), check.get("args").items()...) {
			words = append(words, t.spell(t.expand(n)))
		}
		probe.Texts("command", words)
	case p == nil || p.owner != t || !isPath || strings.Contains(path, "${"):
		check.leave("it needs a port of this task and a path that are known now")
		return 0, false
	case kind == "http" && cmp.Or(t.text(check.get("protocol")), "http") == "http":
		probe.Text("path", path)
	case kind == "http" || kind == "grpc":
		check.get("path").leave("over TLS, only the port is checked")
		check.get("protocol").leave("only the port is checked")
		check.change("it only checks that the port accepts connections")
	case kind != "tcp":
		check.leave("its type must be http, tcp, grpc or script")
		return 0, false
	}
	if !probe.Has("command") {
		port = p.to
		probe.Number("port", port)
		named.take()
	}
	interval := max(1, t.seconds(check.get("interval"), 3600, 5))
	probe.Number("interval", interval)
	probe.Number("timeout", max(1, t.seconds(check.get("timeout"), 3600, interval)))
	health := t.out.Table("health")
	health.Merge(probe.Node)
	restart := cmp.Or(check.block("check_restart"), service.block("check_restart"))
	if !probe.Has("path") && !probe.Has("command") {
		health.Flag("tcp", true)
		restart.leave("liveness needs a path or a command")
	} else if limit := t.number(restart.get("limit"), 0, 1000, 0); limit > 0 {
		liveness := t.out.Table("liveness")
		liveness.Merge(probe.Node)
		liveness.Number("failureThreshold", limit)
		liveness.Number("grace", t.seconds(restart.get("grace"), day, 1))
	}
	for _, host := range check.block("header").get("Host").items() {
		t.copy(host, health, "host", values.Host)
	}
	if method := check.get("method"); strings.EqualFold(t.peek(method), "GET") {
		method.take()
	}
	return port, true
}
