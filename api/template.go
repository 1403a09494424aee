package api

// Catalogue is a git repository with templates of apps, in the format of Dokploy or Coolify.
type Catalogue struct {
	Name   string `json:"name,omitempty" since:"13"`
	URL    string `json:"url,omitempty" since:"13"`
	Commit string `json:"commit,omitempty" since:"13"`
}

// DefaultCatalogues returns the catalogues of a rack whose admin has changed none.
func DefaultCatalogues() []Catalogue {
	return []Catalogue{
		{Name: "dokploy", URL: "https://github.com/Dokploy/templates", Commit: "285e667c68668c7774cb0dc9d11216563210f254"},
		{Name: "coolify", URL: "https://github.com/coollabsio/coolify", Commit: "379abb252621f34b318190bd49b614aed9818716"},
	}
}

// TemplateFormat says which product a template was written for.
type TemplateFormat string

// The formats of templates.
const (
	Dokploy TemplateFormat = "dokploy"
	Coolify TemplateFormat = "coolify"
)

// Template describes an app that can be installed. All its texts are those of strangers.
type Template struct {
	// Name is CATALOGUE/NAME.
	Name        string         `json:"name"`
	Format      TemplateFormat `json:"format"`
	Description string         `json:"description,omitempty"`
	Tags        []string       `json:"tags,omitempty"`
	// Refusal says why it cannot be installed; "" if nothing is known to speak against it.
	Refusal string `json:"refusal,omitempty"`
	// Files are as the catalogue has them. A list leaves them out.
	Files []TemplateFile `json:"files,omitempty"`
}

// TemplateFile is a file of a template.
type TemplateFile struct {
	Name string `json:"name"`
	Text string `json:"text"`
}

// Templates are the templates that a search has found.
type Templates struct {
	Templates []Template `json:"templates"`
	// Problems say which catalogues could not be read.
	Problems []string `json:"problems,omitempty"`
}
