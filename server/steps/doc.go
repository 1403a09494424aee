// Package steps has what the decisions of the leader have in common. Each decision is a package below this one. Most
// of those in the leader's main loop have this function:
//
//	func Step(v *state.View, ch state.Changes, in steps.Input) (cmds []state.Command, wake time.Time)
//
// Steps with a loop of their own (autoscale, certificates, managed, pools, targets) also get what that loop has
// measured or listed, and return what it has to do.
//
// A step is pure and level-triggered: it sees the whole state, and the changes only tell it where to look. It is
// idempotent: if its commands are applied already, it returns none. wake is when it has work without a change; zero
// means never.
package steps
