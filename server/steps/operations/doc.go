// Package operations takes the decisions that operations have in common, and describes them for users.
//
// Step makes tasks give way, puts restores into use, and ends an operation when its service is ready again. NextOfClone
// leads a clone through its stages. List and Find turn the records of the state into api.Operation; there is no second
// record that could disagree with them.
//
// Which operation waits for which is not decided here, because Apply must check it: see operation_rules.go in
// raftstore/state.
package operations
