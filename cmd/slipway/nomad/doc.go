// Package nomad turns a job file of Nomad into the text of a manifest.
//
// HCL (hcl.go) and the JSON of `nomad job inspect` (json.go) become the same tree (node.go). Converting a value marks
// its node as taken. The report is made afterwards, of all nodes that were not: so a key that this package has never
// heard of is named like any other.
//
// The text of a manifest is stored unencrypted. So values that the job file does not have itself, those of its
// variables and of Vault and Consul, become variables of the app (text.go).
package nomad
