package api

// UnmetStatus says why a resource at AWS does not have options that the manifest names.
type UnmetStatus string

// The statuses of unmet options.
const (
	UnmetAsked      UnmetStatus = "asked"      // the answer of AWS is due in a moment
	UnmetWaiting    UnmetStatus = "waiting"    // AWS is asked when it has finished something else
	UnmetRefused    UnmetStatus = "refused"    // the rack asks again, as long as the manifest has them
	UnmetImpossible UnmetStatus = "impossible" // AWS is not asked, because it cannot change them
)

// UnmetOptions are options that the active release names for a resource at AWS, and that AWS has not accepted.
type UnmetOptions struct {
	Resource ResourceName `json:"resource"`
	Status   UnmetStatus  `json:"status"`
	// Text says in a sentence which options these are, and why.
	Text string `json:"text"`
}
