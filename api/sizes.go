package api

// Defaults says which sizes of a service nobody wrote. Such a size is reserved in full while a node has room for it.
// Where a process would have to wait, default memory counts by measured use, and default CPU does not count.
type Defaults string

// The values of Defaults.
const (
	// DefaultsUnknown is treated like DefaultsNone. Older releases have it until the leader has read their manifests.
	DefaultsUnknown Defaults = ""
	DefaultsNone    Defaults = "none"
	DefaultsCPU     Defaults = "cpu"
	DefaultsMemory  Defaults = "memory"
	DefaultsBoth    Defaults = "both"
)

// DefaultsOf returns the value for a service whose CPU, memory, both or neither are defaults.
func DefaultsOf(cpu, memory bool) Defaults {
	switch {
	case cpu && memory:
		return DefaultsBoth
	case cpu:
		return DefaultsCPU
	case memory:
		return DefaultsMemory
	}
	return DefaultsNone
}

// CPU reports whether the CPU is a default.
func (d Defaults) CPU() bool { return d == DefaultsCPU || d == DefaultsBoth }

// Memory reports whether the memory is a default.
func (d Defaults) Memory() bool { return d == DefaultsMemory || d == DefaultsBoth }

// MemoryUse is roughly how much memory the processes of a service have used recently. 0 means not measured yet.
type MemoryUse struct {
	// Copy is the use of the largest copy, and Run that of the largest one-off, timer run or task.
	Copy Bytes `json:"copy,omitzero" since:"14"`
	Run  Bytes `json:"run,omitzero" since:"14"`
}
