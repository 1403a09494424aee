package stops

import "slipway/api"

// Wait is what a stop waits for. A stop that waits for anything is optional.
type Wait int

// The things that a stop can wait for.
const (
	ForNothing Wait = iota
	// ForMinimum waits until the service keeps its minimum without the copy.
	ForMinimum
	// ForTurn waits until few copies of the service are being replaced.
	ForTurn
	// ForSuccessor waits until the service has all its copies without this one. On a draining node, it is enough that
	// the copy's own successor is ready.
	ForSuccessor
	// ForCalm waits until all copies of the service are ready, and none is being replaced.
	ForCalm
)

// Rule describes one cause of stops. The manual's table is generated from the rules.
type Rule struct {
	Waits Wait
	When  string
}

var rules = map[api.StopCause]Rule{
	api.StopDeployment:  {ForMinimum, "A deployment or a rollback replaces the copy."},
	api.StopRestart:     {ForMinimum, "You restart the service, or a password or address that it uses has changed."},
	api.StopDrain:       {ForMinimum, "Its node is being drained, and the copy has to stop before its successor starts."},
	api.StopLiveness:    {ForTurn, "The copy fails its liveness check."},
	api.StopRebalancing: {ForCalm, "Moving the copy spreads the service more evenly. It then stops as `replaced`."},
	api.StopReplaced:    {ForSuccessor, "The copy is moving to another node, or the move was called off."},

	api.StopRequested: {When: "You stop the process, or stop or delete its app."},
	api.StopScale:     {When: "The service is scaled down. Copies that are not ready stop first."},
	api.StopPlacement: {When: "The service runs on every matching node, and this node no longer matches."},
	api.StopEviction:  {When: "A service with a higher `priority` needs the capacity. Tasks give way to all services."},
	api.StopShutdown:  {When: "Its machine shuts down, or a drain has waited for as long as it may."},
	api.StopNodeFault: {When: "Its node has a fault, has stopped responding, or was removed."},
	api.StopData:      {When: "Its data is being restored, moved or upgraded, or its files go into a new volume."},
	api.StopStandby:   {When: "A standby takes over, is rebuilt, or restarts with new settings."},
	api.StopObsolete:  {When: "Its build, job, hook or timer run was cancelled or superseded, or its work is done."},

	api.StopStartup:   {When: "Its startup check, init container or `postStart` command failed."},
	api.StopTimeLimit: {When: "It reached its time limit, or waited too long for a node or for your terminal."},
	api.StopLease:     {When: "It must never run twice, and its node could not renew its lease."},
	api.StopMemory:    {When: "Its node ran out of memory."},
	api.StopDisk:      {When: "It filled its node's disk."},
}

// RuleOf returns the rule of a cause. ok is false if it has none.
func RuleOf(cause api.StopCause) (r Rule, ok bool) {
	r, ok = rules[cause]
	return r, ok
}
