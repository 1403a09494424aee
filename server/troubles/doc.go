// Package troubles says what is wrong with a rack now. Find is a pure function of the state, of what the machines
// report and of the time. The CLI, the console and the metrics all show its list.
//
// To add a kind, write a file with a method of search that calls add, and list the method in find.go: in ofRack, or in
// ofApp if its troubles belong to one app. Then add a row to docs/reference/status.md. These rules hold for all kinds:
//
//   - What is meant to be so is no trouble, and neither is a change that is still within its time.
//   - An object has one trouble at most. Its key stays the same while its state changes.
//   - Every trouble can end, by a command or by itself.
//   - The commands in Next can be typed as they stand, and destroy nothing.
//   - Only census.go reads all processes of a service. A rack may have a million, and Find runs for each page of the
//     console.
package troubles
