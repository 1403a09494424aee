// Package alerts has the loops of the leader that tell people of troubles. One asks the alerts of apps (ask.go), one
// fills the outboxes of channels (run.go), and one empties them (deliver.go). Package slipway/server/steps/alerts
// decides, and slipway/server/alerts/channels speaks to the receivers.
//
// A message leaves its outbox after the receiver has taken it. If the leader dies in between, the next one sends it
// again, with the same ID.
package alerts
