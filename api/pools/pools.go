package pools

import (
	"net/url"
	"path/filepath"
	"slices"
	"time"

	"slipway/api"
	"slipway/api/pattern"
)

// The providers of machines.
const (
	// Command is a program of the operator on the servers.
	Command = "command"
	// Webhook is an HTTPS address of the operator.
	Webhook = "webhook"
	// AWS is an Auto Scaling group in the account that `slipway rack aws set` names.
	AWS = "aws"
)

// groupRule matches the names of Auto Scaling groups, which have at most groupMax characters.
var groupRule = pattern.New(`^[ -9;-~]+$`)

const groupMax = 255 // not in the expression: regexp would unroll it at each start of a program

// The limits of a Growth, and the values that `slipway rack pools set` begins with.
const (
	NodesMax    = 1000
	HeadroomMax = 400 // percent
	IdleMin     = 10 * time.Second
	IdleDefault = 10 * time.Minute
)

// Growth says how the rack adds machines to a pool and removes them.
type Growth struct {
	// Min and Max limit the number of nodes in the pool, including those that the operator has added.
	Min int `json:"min"`
	Max int `json:"max"`
	// Headroom is how much room stays free for more processes, in percent of what the present ones reserve.
	Headroom int `json:"headroom,omitempty"`
	// Provider creates and ends the machines.
	Provider string `json:"provider"`
	// Program is the path of the program on the servers, and URL the address of the webhook.
	Program string `json:"program,omitempty"`
	URL     string `json:"url,omitempty"`
	// Group is the name of the Auto Scaling group.
	Group string `json:"group,omitempty" since:"9"`
	// Idle is how long a machine must not be needed before it is removed.
	Idle time.Duration `json:"idle"`
	// Price is what one machine costs a month, in any currency; 0 if it is not known.
	Price float64 `json:"price,omitempty"`
}

// Check returns an error if the settings are not valid.
func (g *Growth) Check(pool api.PoolName) *api.Error {
	u, err := url.Parse(g.URL)
	switch {
	case g.Max < 1 || g.Max > NodesMax:
		return api.Errorf(api.CodeInvalid, "pool %s: max %d is not within 1 to %d", pool, g.Max, NodesMax)
	case g.Min < 0 || g.Min > g.Max:
		return api.Errorf(api.CodeInvalid, "pool %s: min %d is not within 0 to max, which is %d", pool, g.Min, g.Max)
	case g.Headroom < 0 || g.Headroom > HeadroomMax:
		return api.Errorf(api.CodeInvalid, "pool %s: headroom %d is not within 0 to %d percent",
			pool, g.Headroom, HeadroomMax)
	case g.Idle < IdleMin || g.Idle > 24*time.Hour:
		return api.Errorf(api.CodeInvalid, "pool %s: idle time %s is not within %s to 24h", pool, g.Idle, IdleMin)
	case !(g.Price >= 0 && g.Price < 1e9): // NaN is neither
		return api.Errorf(api.CodeInvalid, "pool %s: price %g is not within 0 to a billion", pool, g.Price)
	case g.Provider == Command && !filepath.IsAbs(g.Program):
		return api.Errorf(api.CodeInvalid,
			"pool %s: the provider %s needs the whole path of a program on the servers, not %q; use --program",
			pool, Command, g.Program)
	case g.Provider == Webhook && (err != nil || u.Scheme != "https" || u.Host == "" || u.User != nil):
		return api.Errorf(api.CodeInvalid,
			"pool %s: the provider %s needs an address that begins with https:// and has no password; use --url", pool, Webhook)
	case g.Provider == AWS && (!groupRule.MatchString(g.Group) || len(g.Group) > groupMax):
		return api.Errorf(api.CodeInvalid, "pool %s: the provider %s needs the name of an Auto Scaling group, not %.80q; use "+
			"--group", pool, AWS, g.Group)
	case g.Provider != Command && g.Provider != Webhook && g.Provider != AWS:
		return api.Errorf(api.CodeInvalid, "pool %s: provider %q is not known; use %s, %s or %s", pool,
			g.Provider, Command, Webhook, AWS)
	}
	return nil
}

// From says where the machines come from.
func (g *Growth) From() string {
	if g.Group != "" {
		return "the Auto Scaling group " + g.Group
	}
	return g.Program + g.URL
}

// Phase is how far a machine has come.
type Phase string

// The phases of a machine, in their order.
const (
	Wanted   Phase = "wanted"   // the rack needs one more; nobody was asked yet
	Asked    Phase = "asked"    // its provider was asked for it
	Listed   Phase = "listed"   // its provider lists it
	Joined   Phase = "joined"   // it is a node of the rack
	Ready    Phase = "ready"    // it can run processes
	Unneeded Phase = "unneeded" // what it runs would fit on the others
	Cordoned Phase = "cordoned" // its processes move to others
	Drained  Phase = "drained"  // it runs nothing any more
	Removing Phase = "removing" // it is no node any more, and its provider ends it
	Gone     Phase = "gone"     // its provider does not list it any more
)

// CanMove reports whether a machine can go from one phase to another. "" is the phase of an unknown machine.
func (p Phase) CanMove(to Phase) bool {
	return slices.Contains(map[Phase][]Phase{
		"":       {Wanted, Listed, Ready, Removing}, // those after Wanted are machines that only the provider knew
		Wanted:   {Asked, Gone},
		Asked:    {Asked, Listed, Joined, Removing},
		Listed:   {Joined, Removing},
		Joined:   {Ready, Removing},
		Ready:    {Unneeded, Cordoned, Removing},
		Unneeded: {Ready, Cordoned, Removing},
		Cordoned: {Ready, Drained, Removing},
		Drained:  {Ready, Removing},
		Removing: {Removing, Gone},
	}[p], to)
}

// Coming reports whether a machine will probably be a node soon.
func (p Phase) Coming() bool { return p == Wanted || p == Asked || p == Listed || p == Joined }

// Machine is a machine that the rack has asked a provider for. Its node has the same ID.
type Machine struct {
	ID    api.NodeID `json:"id"`
	Phase Phase      `json:"phase"`
	// Since is when the phase began, and Asked when the provider was last asked to create or end the machine.
	Since time.Time `json:"since"`
	Asked time.Time `json:"asked,omitzero"`
	// Reason says why it is in this phase, and Problem why the provider did not do what it was asked for.
	Reason  string `json:"reason,omitempty"`
	Problem string `json:"problem,omitempty"`
}

// Pool is a pool with what the rack does about its machines.
type Pool struct {
	api.Pool
	Nodes int `json:"nodes,omitempty"`
	// Growth is nil if only operators add and remove nodes. The other fields are then empty.
	Growth   *Growth   `json:"growth,omitempty"`
	Machines []Machine `json:"machines,omitempty"`
	// Next says what the rack will do next, and why.
	Next string `json:"next,omitempty"`
	// Monthly is what the machines of the provider cost a month, if a price is set.
	Monthly float64 `json:"monthly,omitempty"`
	// TargetGroups are the ARNs of the target groups at AWS that get the nodes, and TargetProblem is why one of them does
	// not.
	TargetGroups  []string `json:"target_groups,omitempty"`
	TargetProblem string   `json:"target_problem,omitempty"`
}

// Settings is what an operator can set of a pool.
type Settings struct {
	api.Pool         // an empty strategy stays as it is
	Growth   *Growth `json:"growth,omitempty"` // nil stays as it is
	// Secret is what the webhook receives as its bearer token. If it is empty, the old one stays.
	Secret string `json:"secret,omitempty"`
	// Manual leaves the pool to operators again. Its machines stay.
	Manual bool `json:"manual,omitempty"`
	// TargetGroups replaces those of the pool; nil leaves them as they are.
	TargetGroups *[]string `json:"target_groups,omitempty"`
}
