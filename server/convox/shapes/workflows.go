package shapes

// Workflows is the list of workflows. A rack has no organisation, so OID is empty.
type Workflows struct {
	OID       string     `json:"oid"`
	Workflows []Workflow `json:"workflows"`
}

// Workflow is a pipeline or a git connection.
type Workflow struct {
	ID   string `json:"id"`
	Name string `json:"name"`
	Kind string `json:"kind"`
}

// WorkflowRun has the ID of a proposal or a build. The key is spelled as the Convox CLI reads it.
type WorkflowRun struct {
	Job string `json:"jod_id"`
}
