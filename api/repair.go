package api

// Repair is something that a machine has fixed by itself, such as a damaged file that it has rebuilt.
type Repair struct {
	// ID is random. It lets the leader record a repair once, however often it is reported.
	ID      string `json:"id"`
	Message string `json:"message"`
}

// Inventory is what a node reports about its data directory.
type Inventory struct {
	// Repairs are the latest repairs since the agent started, oldest first.
	Repairs []Repair `json:"repairs,omitempty"`
	// Volumes are the directories that hold volumes, as DIRECTORY/SERVICE, sorted.
	Volumes []string `json:"volumes,omitempty"`
}
