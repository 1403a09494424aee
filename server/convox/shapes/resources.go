package shapes

import "slipway/api"

// Resource describes a resource.
type Resource struct {
	Name       string            `json:"name"`
	Parameters map[string]string `json:"parameters"`
	Status     string            `json:"status"`
	Type       string            `json:"type"`
	URL        string            `json:"url"`
	Apps       []App             `json:"apps,omitempty"` // the apps that share it
}

// ResourceOf converts a resource of an app. Its URL contains the name of the app, which clients need to connect to it
// through the proxy.
func ResourceOf(r api.ResourceInfo, app api.AppName) Resource {
	return Resource{Name: string(r.Name), Type: r.Type, Status: r.Status, URL: r.URLOf(app),
		Parameters: map[string]string{}}
}

// SharedOf converts a shared resource. Its URL is the one that works in all apps.
func SharedOf(r api.ResourceInfo) Resource {
	out := Resource{Name: string(r.Name), Type: r.Type, Status: r.Status, URL: r.URL, Parameters: map[string]string{}}
	for _, name := range r.Apps {
		out.Apps = append(out.Apps, App{Name: string(name), Parameters: map[string]string{}})
	}
	return out
}
