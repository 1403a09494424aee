package api

// Updates says how the rack tries new images of an app.
type Updates struct {
	// Visit is the path of the page that it loads from each service with a URL.
	Visit string `json:"visit,omitempty" since:"13"`
}

// Trial is how far the rack has come with trying new images on a copy of the data of an app.
type Trial struct {
	Stage TrialStage `json:"stage,omitempty" since:"13"`
	// Fetch is the build that fetches the images. Services are those for which it has found new ones, and Images is a
	// digest of these.
	Fetch    BuildID       `json:"fetch,omitempty" since:"13"`
	Services []ServiceName `json:"services,omitempty" since:"13"`
	Images   string        `json:"images,omitempty" since:"13"`
	// Clone is the app that has the copy, and Cloning the operation that makes it.
	Clone   AppName     `json:"clone,omitempty" since:"13"`
	Cloning OperationID `json:"cloning,omitempty" since:"13"`
	// Old is the first release of the clone. Build gives it the new images, and Back is its deployment of Old again.
	Old   ReleaseID    `json:"old,omitempty" since:"13"`
	Build BuildID      `json:"build,omitempty" since:"13"`
	Back  DeploymentID `json:"back,omitempty" since:"13"`
	// Before has the pages as they were with the old images.
	Before []TrialPage `json:"before,omitempty" since:"13"`
	// Result says what was found. Broken means that the new images do not work.
	Result string `json:"result,omitempty" since:"13"`
	Broken bool   `json:"broken,omitzero" since:"13"`
}

// TrialPage is a visit of a service in the clone.
type TrialPage struct {
	Service ServiceName `json:"service,omitempty" since:"13"`
	URL     string      `json:"url,omitempty" since:"13"`
	Faults  []string    `json:"faults,omitempty" since:"13"`
	// Installer means that it leads to the page with which an app without data begins.
	Installer bool `json:"installer,omitzero" since:"13"`
}

// TrialStage says what a trial does.
type TrialStage string

// The stages of a trial, in order.
const (
	TrialNew    TrialStage = ""
	TrialFetch  TrialStage = "fetch"  // a build looks for new images
	TrialClone  TrialStage = "clone"  // the clone gets the data, and starts with the old images
	TrialUpdate TrialStage = "update" // it gets the new images
	TrialBack   TrialStage = "back"   // it gets the old ones again
	TrialPassed TrialStage = "passed"
)

// Doing describes the stage of a trial, or its result.
func (t *Trial) Doing() string {
	switch t.Stage {
	case TrialNew, TrialFetch:
		return "the rack looks for new images"
	case TrialClone:
		return "the rack copies the data to " + string(t.Clone)
	case TrialUpdate:
		return "the rack tries the new images in " + string(t.Clone)
	case TrialBack:
		return "the rack tries the old images again in " + string(t.Clone)
	}
	return t.Result
}
