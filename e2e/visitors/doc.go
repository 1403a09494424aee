// Package visitors breaks real racks, and judges them by what can be seen from outside: which requests are answered and
// by which app, which programs really run, which acknowledged writes are still there, and which tasks and timer runs
// come to their end. Planned maintenance is judged in the same way.
//
// Visitors come through an HAProxy that follows /slipway/health. Each request is also sent to a control: the same app
// as plain processes on the same machines, behind routes that never change. The control suffers the same fault, so it
// measures what visitors would lose if the rack did nothing.
//
// A case (cases_test.go) is a function that causes a fault in a scene. The scene returns a record, and the pure
// functions in verdict_test.go say which promises the record breaks. To add a case, add a row to one of the tables.
//
//	SLIPWAY_LONG=1 go test ./e2e/visitors -v -run TestCommonFaults
//	SLIPWAY_LONG=1 go test ./e2e/visitors -timeout 3h -v -run TestEveryFault -args -racks 8
//	SLIPWAY_LONG=1 go test ./e2e/visitors -v -run 'TestEveryFault/separate/^engine-hangs$' -args -programs DIR
//	SLIPWAY_LONG=1 go test ./e2e/visitors -v -run TestEveryFault/seed -args -seed 17 -seeds 1
//
// Each case logs a line that starts with RESULT.
package visitors
