package calls

import "slipway/api"

// Effect says which operations a call can begin, or why it begins none. Exactly one field is set.
//
// Every row of the table needs one. If a call starts work that continues after its answer, and that work uses or stops
// an app's processes or data, declare it with begins. Its kind must be in api.OperationKinds, which makes the tests
// require a rule for it and run it beside every other kind.
type Effect struct {
	Begins []api.OperationKind
	WhyNot string
}

func begins(kinds ...api.OperationKind) Effect { return Effect{Begins: kinds} }

func none(why string) Effect { return Effect{WhyNot: why} }

// Reads reports whether a call changes nothing.
func (e Effect) Reads() bool { return e.WhyNot == reads.WhyNot }

// The usual reasons why a call is not an operation.
var (
	reads   = none("it changes nothing")
	setting = none("it stores a setting in one step, and neither stops processes nor touches an app's data")
	access  = none("it only changes who may use the rack")
	stores  = none("it stores a file or an image that nothing uses yet")
	steers  = none("it continues or ends an operation that another call began")
	deletes = none("it deletes unused data in one step, and is refused while that data is needed")
	probes  = none("it tests a service outside the rack, and touches no app")
)
