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
	// Variables has the names of the variables that previews get. Those of forks get only the ones in Forks.
	Variables []string `json:"variables,omitempty"`
	Forks     []string `json:"forks,omitempty" since:"13"`
	// Drafts gives a draft a preview too. Label is what a pull request needs to get one; "" for nothing.
	Drafts bool   `json:"drafts,omitempty" since:"13"`
	Label  string `json:"label,omitempty" since:"13"`
	// Visitors says who may open them. In a request, "" keeps that as it is; otherwise it means anyone. A preview
	// with a copy of real data is never open to anyone.
	Visitors Visitors `json:"visitors,omitempty" since:"13"`
}

// Visitors says who may open a preview.
type Visitors string

// The kinds of visitors.
const (
	VisitorsAnyone Visitors = "anyone"
	// VisitorsLogin are those who can sign in to the console, and see the app there.
	VisitorsLogin Visitors = "login"
)

// ConsoleKey names the route of the console, and the servers as the forward auth of previews. No app can have such a
// name.
var ConsoleKey = ServiceKey{App: "_rack", Service: "console"}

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
	// Unheeded means that somebody has approved its commit who, by the host, has no write access.
	Unheeded bool `json:"unheeded,omitempty" since:"13"`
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
