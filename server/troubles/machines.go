package troubles

import (
	"cmp"
	"fmt"
	"time"

	"slipway/api"
)

// silenceMax is how long a new leader waits for the other servers, of which it has not heard yet.
const silenceMax = 5 * time.Second

// servers finds the servers that do not answer.
func (s *search) servers() {
	voters, answering := 0, 0
	for _, one := range s.Servers {
		if one.Voter {
			voters++
		}
		if one.Voter && one.Status == "alive" {
			answering++
		}
	}
	for _, one := range s.Servers {
		since := latest(one.Contact, s.Leader)
		if one.Status == "alive" || s.Now.Sub(s.Leader) < silenceMax {
			continue
		}
		s.add(api.Trouble{
			Kind: api.TroubleServer, Object: one.ID, State: "away",
			Summary: "server " + one.Called() + " is not responding",
			Urgent:  true, Since: since, Cause: s.lostMachine(one.Name),
			Evidence: []string{fmt.Sprintf("%d of %d voting servers are responding, and the rack needs %d",
				answering, voters, voters/2+1)},
			Next: []string{command("", "rack", "servers")},
			Advice: "Start the machine, or the slipway-server service on it. " +
				"If the machine is gone for good, remove it: " + command("", "rack", "servers", "remove", one.ID),
		})
	}
}

// backlogMax is how long a server may receive none of the files that it lacks. One large file can take minutes.
const backlogMax = 30 * time.Minute

// incompleteServers finds the servers that have stopped catching up with the files of the others.
func (s *search) incompleteServers() {
	for _, one := range s.Servers {
		backlog, behind := s.Files.Behind[one.ID]
		if !behind || one.Status != "alive" || s.Now.Sub(backlog.Since) < backlogMax {
			continue
		}
		if s.Now.Sub(s.Panics[one.ID].Last) < panicShown { // that trouble has the same key, and may be the cause
			continue
		}
		s.add(api.Trouble{
			Kind: api.TroubleServer, Object: one.ID, State: "incomplete", Since: backlog.Since,
			Summary:  "server " + one.Called() + " lacks files that other servers have",
			Evidence: []string{fmt.Sprintf("it has been waiting for %s since %s", backlog.Files.Count(), stamp(backlog.Since))},
			Next:     []string{command("", "rack", "servers"), diskCommand},
			Advice: "The rack keeps trying to copy them. Check that the server has free disk space, and that it can reach " +
				"the other servers.",
		})
	}
}

// lostMachine returns the key of the trouble of the node with a host name, if that is away; otherwise "".
func (s *search) lostMachine(name string) string {
	for n := range s.v.Nodes() {
		if name != "" && n.Name == name && isAway(n) {
			return api.TroubleKey(api.TroubleNode, "", string(n.ID))
		}
	}
	return ""
}

// nodes finds the nodes that do not answer, whose agent cannot start, or that have a condition.
func (s *search) nodes() {
	for n := range s.v.Nodes() {
		if !isAway(n) && n.Problem == "" {
			if t, ok := nodeFault(n); ok {
				s.add(t)
			}
			continue
		}
		t := api.Trouble{
			Kind: api.TroubleNode, Object: string(n.ID), State: "away", Summary: "node " + nodeName(n) + " is down",
			Urgent: true, Since: n.Since, Evidence: []string{"its agent is not responding", n.Ending},
			Next: []string{command("", "nodes", "info", string(n.ID))},
			Advice: "Start the machine, or the slipway-agent service on it. " +
				"If the machine is gone for good, remove it: " + command("", "nodes", "remove", string(n.ID)),
		}
		if n.Status == api.NodeUnreachable {
			t.Summary = "node " + nodeName(n) + " is unreachable"
			t.Evidence = append(t.Evidence, "its processes may still be serving")
			t.Advice = "Check the network between this node and the servers. " + t.Advice
		}
		if n.Problem != "" {
			t.State, t.Evidence = "failed", []string{n.Problem}
			t.Summary = "the agent on node " + nodeName(n) + " has failed"
			t.Advice = "For details, run this on the node: journalctl -u slipway-agent"
		}
		s.add(t)
	}
}

// isAway reports whether a node is unreachable or down, so that its reports are out of date.
func isAway(n *api.Node) bool { return n.Status != api.NodeReady }

func nodeName(n *api.Node) string { return cmp.Or(n.Name, string(n.ID)) }
