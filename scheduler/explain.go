package scheduler

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"slipway/api"
)

// refusal is why a node cannot take a copy.
type refusal struct {
	kind refusalKind
	what string
}

type refusalKind int

const (
	badStatus        refusalKind = iota + 1 // "3 nodes are down"
	wrongPool                               // "3 nodes are not in pool gpu"
	failedConstraint                        // "node.arch = arm64 does not hold on 3 nodes"
	notEnough                               // "not enough memory on 3 nodes (needs …, largest free …)"
	portTaken                               // "host port 80/tcp is taken on 3 nodes"
	addressesTaken                          // "no address is free on 3 nodes (…)"
	noDevice                                // "3 nodes have no nvidia gpu"
	devicesTaken                            // "3 nodes have no 2 nvidia gpu free"
	hasCopy                                 // "3 nodes have a copy already (distinct_hosts)"
	volumeElsewhere                         // "its volume is on node n3"
	wrongPlatform                           // "its image is for linux/arm64, and 3 nodes are not"
	propertyFull                            // "3 nodes have all copies they may have per node.label.zone"
	oldAgent                                // "the agent of 3 nodes is too old for this rack"
	lastChoice                              // "3 nodes are unhealthy (router late)"
)

// reasons collects why copies of a service wait.
type reasons struct {
	copies  int             // number that wait
	nodes   map[refusal]int // nodes that refused, by reason
	held    map[string]int  // copies that wait for something other than a node, by reason
	reason  api.Reason      // of those that are held, if a decision depends on it
	ask     api.Amount
	largest api.Amount         // largest free amount of each resource on nodes with too little
	prefix  string             // why only some nodes are considered
	hints   map[refusal]string // suggestions for names that match no node
	advice  string             // what to change if room is lacking
}

func newReasons(ask api.Amount) *reasons {
	return &reasons{nodes: map[refusal]int{}, held: map[string]int{}, hints: map[refusal]string{}, ask: ask}
}

// why returns the reasons why a search found no node.
func (s *search) why() *reasons {
	r := s.refusals()
	r.advice = s.advice(r)
	if r.advice != "" && (s.behind != "" || s.guesses && s.use.need.Memory != s.q.ask.Memory) {
		r.reason = api.ReasonRoomSoon
	}
	return r
}

// refusals counts the nodes that do not take the process, by reason.
func (s *search) refusals() *reasons {
	if s.q.volumeNode != "" {
		return s.whyNotVolumeNode()
	}
	r := *s.sh.refusals(s.c)
	r.nodes, r.held = maps.Clone(r.nodes), map[string]int{}
	if len(s.c.inOrder()) == 0 {
		r.held["the rack has no nodes"]++
	}
	byUse := s.countsByUse()
	if byUse { // the shape knows only the full sizes
		maps.DeleteFunc(r.nodes, func(no refusal, _ int) bool { return no.kind == notEnough })
		r.largest = api.Amount{}
	}
	for i, at := range s.sh.nodeResults {
		if byUse && s.sh.isShort(int32(i)) {
			s.refuseShort(&r, int32(i))
		}
		if at.why == candidate {
			if no := s.serviceRefusal(int32(i)); no != (refusal{}) {
				r.nodes[no]++
			}
		}
	}
	return &r
}

// serviceRefusal returns why a node that suits the shape cannot take a copy of this service.
func (s *search) serviceRefusal(i int32) refusal {
	if s.hosts && s.c.marks[i].own > 0 {
		return refusal{hasCopy, api.DistinctHosts}
	}
	for j, most := range s.limits {
		if most > 0 && s.copiesByValue[j][s.ids[s.sh.nodeResults[i].bucket][j]] >= most {
			return refusal{propertyFull, s.sh.keyed[j]}
		}
	}
	if s.q.barred != nil {
		if why := s.q.barred(s.c.ids[i]); why != "" {
			return refusal{badStatus, why}
		}
	}
	return refusal{}
}

// volumeNodeName returns the name of the node with the data, or its ID if that is all that is known.
func (s *search) volumeNodeName() string {
	if i, ok := s.c.index[s.q.volumeNode]; ok && s.c.nodes[i] != nil && s.c.nodes[i].Name != "" {
		return s.c.nodes[i].Name
	}
	return string(s.q.volumeNode)
}

// whyNotVolumeNode returns why the node with the data cannot take a copy.
func (s *search) whyNotVolumeNode() *reasons {
	r := newReasons(s.sh.ask)
	i, ok := s.c.index[s.q.volumeNode]
	if !ok || s.c.nodes[i] == nil {
		r.held[fmt.Sprintf("its volume is on node %s, which is gone", s.q.volumeNode)]++
		return r
	}
	r.prefix = fmt.Sprintf("its volume is on node %s: ", s.volumeNodeName())
	switch why := s.sh.nodeResults[i].why; {
	case s.sh.suitsButForDisk(i):
		if no := s.serviceRefusal(i); no != (refusal{}) {
			r.nodes[no]++
		}
	case s.sh.isShort(i):
		s.refuseShort(r, i)
	case why >= 0:
		r.refuse(s.sh.causes[why], s.c.table[i].free)
	}
	return r
}

// refusals counts the nodes that the shape excludes, by reason.
func (sh *shape) refusals(c *Cluster) *reasons {
	if sh.reasons != nil {
		return sh.reasons
	}
	r := newReasons(sh.ask)
	for i, at := range sh.nodeResults {
		if at.why >= 0 {
			r.refuse(sh.causes[at.why], c.table[i].free)
		}
	}
	for _, why := range sh.causes {
		if r.nodes[why] > 0 {
			if r.hints[why] = strings.TrimPrefix(c.hint(why, ""), "; "); r.hints[why] != "" {
				r.hints[why] = " (" + r.hints[why] + ")"
			}
		}
	}
	sh.reasons = r
	return r
}

// refuse counts a node that cannot take a copy, and records its free resources.
func (r *reasons) refuse(why refusal, free api.Amount) {
	r.nodes[why]++
	if why.kind != notEnough {
		return
	}
	switch why.what {
	case "memory":
		r.largest.Memory = max(r.largest.Memory, free.Memory)
	case "cpu":
		r.largest.CPU = max(r.largest.CPU, free.CPU)
	case "disk":
		r.largest.Disk = max(r.largest.Disk, free.Disk)
	}
}

// hold counts n copies that wait for something other than a node.
func (r *reasons) hold(n int, format string, args ...any) {
	r.copies += n
	r.held[fmt.Sprintf(format, args...)] += n
}

// merge adds the reasons why n copies found no node.
func (r *reasons) merge(o *reasons, n int) {
	r.copies += n
	for why, k := range o.nodes {
		r.nodes[why] = max(r.nodes[why], k)
	}
	for why := range o.held {
		r.held[why] += n
	}
	r.ask, r.largest, r.prefix, r.hints = o.ask, o.largest, o.prefix, o.hints
	r.advice = cmp.Or(o.advice, r.advice)
	if o.reason == api.ReasonRoomSoon {
		r.reason = cmp.Or(r.reason, o.reason)
	}
}

// sentence returns the reasons for users, the most frequent first: "1 waiting: not enough memory on 3 nodes (needs 512
// MiB, largest free 300 MiB)". It is empty if nothing waits.
func (r *reasons) sentence() string {
	if r.copies == 0 {
		return ""
	}
	return fmt.Sprintf("%d waiting: %s", r.copies, r.causes())
}

// causes returns the sentence without the number of copies.
func (r *reasons) causes() string {
	type part struct {
		n    int
		text string
	}
	var parts []part
	for why, n := range r.held {
		parts = append(parts, part{n, why})
	}
	for _, why := range slices.SortedFunc(maps.Keys(r.nodes), func(a, b refusal) int {
		return cmp.Or(cmp.Compare(a.kind, b.kind), strings.Compare(a.what, b.what))
	}) {
		parts = append(parts, part{r.nodes[why], r.phrase(why, r.nodes[why]) + r.hints[why]})
	}
	slices.SortFunc(parts, func(a, b part) int { return cmp.Or(cmp.Compare(b.n, a.n), strings.Compare(a.text, b.text)) })
	var texts []string
	for _, p := range parts {
		texts = append(texts, p.text)
	}
	if r.advice != "" {
		texts = append(texts, r.advice)
	}
	return r.prefix + strings.Join(texts, "; ")
}

// restart holds copies for something that the rack itself is about to end.
func (r *reasons) restart(copies int, why string) {
	r.hold(copies, "%s", why)
	r.reason = api.ReasonRestarts
}

// tooMany returns the reason for stopping surplus copies of a release.
func tooMany(wanted int, release api.ReleaseID, alive int) string {
	copies, verb := "copies", "are"
	if wanted == 1 {
		copies, verb = "copy", "is"
	}
	return fmt.Sprintf("%d %s of release %s %s wanted, %d were alive", wanted, copies, release, verb, alive)
}

// phrase describes why n nodes refused.
func (r *reasons) phrase(why refusal, n int) string {
	nodes, verb := fmt.Sprintf("%d nodes", n), "are"
	if n == 1 {
		nodes, verb = "1 node", "is"
	}
	switch why.kind {
	case badStatus, lastChoice:
		return fmt.Sprintf("%s %s %s", nodes, verb, why.what)
	case wrongPool:
		return fmt.Sprintf("%s %s not %s", nodes, verb, why.what)
	case wrongPlatform:
		return fmt.Sprintf("its image is for %s, and %s %s not", why.what, nodes, verb)
	case oldAgent:
		return fmt.Sprintf("the agent of %s is too old for this rack (see: slipway rack upgrade)", nodes)
	case failedConstraint:
		return fmt.Sprintf("%s does not hold on %s", why.what, nodes)
	case addressesTaken:
		return fmt.Sprintf("no address is free on %s (%s)", nodes, addressAdvice)
	case portTaken:
		return fmt.Sprintf("%s is taken on %s", why.what, nodes)
	case noDevice, devicesTaken, hasCopy, propertyFull:
		return nodes + " " + r.having(why, n)
	}
	needs, largest := "", ""
	switch why.what {
	case "memory":
		needs, largest = r.ask.Memory.String(), r.largest.Memory.String()
	case "cpu":
		needs, largest = r.ask.CPU.String(), r.largest.CPU.String()
	default:
		needs, largest = r.ask.Disk.String(), r.largest.Disk.String()
	}
	return fmt.Sprintf("not enough %s on %s (needs %s, largest free %s)", why.what, nodes, needs, largest)
}

// having describes what n nodes have or lack.
func (r *reasons) having(why refusal, n int) string {
	have := "have"
	if n == 1 {
		have = "has"
	}
	switch why.kind {
	case noDevice:
		return fmt.Sprintf("%s no %s", have, why.what)
	case devicesTaken:
		return fmt.Sprintf("%s not %s free", have, why.what)
	case hasCopy:
		return fmt.Sprintf("%s a copy already (%s)", have, why.what)
	}
	return fmt.Sprintf("%s all the copies that %s allows", have, why.what)
}
