package api

// PreviewSettings say what the previews of an app get. A pull request cannot change them.
type PreviewSettings struct {
	// Max is how many exist at once.
	Max int `json:"max"`
	// Seed is a command that fills a new preview. With Mask, its databases begin with the last backups of the app, and
	// this command cleans them before anything else starts. Both run in a shell of Service; "" is the first service.
	Seed    string      `json:"seed,omitempty"`
	Mask    string      `json:"mask,omitempty"`
	Service ServiceName `json:"service,omitempty"`
	// Variables has the names of the variables that previews get, except those of forks.
	Variables []string `json:"variables,omitempty"`
}

// PreviewStage is what the data of a preview still need.
type PreviewStage string

// The stages of a preview. "" means that it needs nothing.
const (
	// PreviewUnmasked may have data of production. Only its databases run.
	PreviewUnmasked PreviewStage = "unmasked"
	PreviewUnseeded PreviewStage = "unseeded"
)

// PreviewOf marks an app as the preview of a pull request.
type PreviewOf struct {
	App   AppName      `json:"app,omitzero" since:"12"`
	Pull  int          `json:"pull,omitzero" since:"12"`
	Fork  bool         `json:"fork,omitzero" since:"12"`
	Stage PreviewStage `json:"stage,omitzero" since:"12"`
}

// PullRequest is an open pull request, or merge request. Strangers may have written its texts.
type PullRequest struct {
	Number int    `json:"number"`
	Title  string `json:"title"`
	Branch string `json:"branch"`
	Commit string `json:"commit"`
	Author string `json:"author"`
	// Fork means that its commits come from another repository.
	Fork bool `json:"fork,omitempty"`
}

// PreviewInfo describes a pull request and its preview.
type PreviewInfo struct {
	PullRequest
	// App is the name of the preview. Exists is false while it waits, and after it has expired.
	App    AppName `json:"app"`
	Exists bool    `json:"exists"`
	// Status and Message are those of its newest run.
	Status  GitRunStatus `json:"status"`
	Message string       `json:"message,omitempty"`
	// Unapproved means that it is a fork whose commit nobody has approved.
	Unapproved bool     `json:"unapproved,omitempty"`
	URLs       []string `json:"urls,omitempty"`
}
