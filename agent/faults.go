package agent

import (
	"context"
	"maps"
	"net/netip"
	"time"

	"slipway/api"
	"slipway/internal/nodefault"
)

const (
	// faultEvery is the interval between tests while they pass, and faultSoon the interval otherwise.
	faultEvery, faultSoon = 10 * time.Second, 2 * time.Second
	// faultAfter is how many tests in a row must fail. One may fail because a process has just ended.
	faultAfter = 3
	// routerAnswerMax is how long a test waits for the router.
	routerAnswerMax = 5 * time.Second
)

// fault is a node attribute that reports a problem. An empty value means that the problem is over.
type fault struct{ attribute, value string }

// faultTest returns the value of a fault's attribute. known is false if the test could not tell.
type faultTest func(context.Context) (value string, known bool)

// faultTests returns the node's tests by attribute.
func (n *Node) faultTests() map[string]faultTest {
	tests := map[string]faultTest{
		api.AttributeDNSBlocked: func(context.Context) (string, bool) {
			return blockage(n.firewall.TestDNS(netip.AddrPortFrom(n.network.Gateway(), 53), n.domain))
		},
		nodefault.ForwardingBlocked: func(context.Context) (string, bool) {
			return blockage(n.firewall.TestForwarding())
		},
	}
	if n.agent.cfg.Ingress != nil {
		tests[nodefault.RouterDown] = n.testRouter
	}
	return tests
}

func blockage(tested, blocked bool) (value string, known bool) {
	if blocked {
		return "true", true
	}
	return "", tested
}

func (n *Node) testRouter(ctx context.Context) (value string, known bool) {
	ctx, cancel := context.WithTimeout(ctx, routerAnswerMax)
	defer cancel()
	_, err := n.agent.cfg.Ingress.Status(ctx)
	switch {
	case err == nil:
		return "", true
	case ctx.Err() != nil:
		return "it does not answer within " + routerAnswerMax.String(), true
	case n.routerFailure != nil:
		return n.routerFailure(), true
	}
	return err.Error(), true
}

// watchFault repeats a test until ctx ends, and tells the session when the fault begins and when it is over.
func (a *Agent) watchFault(ctx context.Context, attribute string, test faultTest) {
	failed := 0
	for wait := faultSoon; ; {
		select {
		case <-ctx.Done():
			return
		case <-time.After(wait):
		}
		wait = faultSoon
		switch value, known := test(ctx); {
		case value != "":
			if failed++; failed == faultAfter {
				a.log.Error("this node has a fault", "fault", attribute, "value", value, "see", "slipway status")
				a.reportFault(ctx, fault{attribute, value})
			}
		case known:
			if failed >= faultAfter {
				a.reportFault(ctx, fault{attribute, ""})
			}
			failed = 0
			wait = faultEvery
		}
	}
}

// reportFault waits until a session takes the report.
func (a *Agent) reportFault(ctx context.Context, f fault) {
	select {
	case a.faults <- f:
	case <-ctx.Done():
	}
}

// noteFault changes the attributes with which the node registers.
func (a *Agent) noteFault(f fault) {
	attributes := maps.Clone(a.cfg.Node.Attributes)
	delete(attributes, f.attribute)
	if f.value != "" {
		attributes[f.attribute] = f.value
	}
	a.cfg.Node.Attributes = attributes
}
