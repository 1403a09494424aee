package web

import (
	"net/http"
	"strconv"
	"strings"

	"slipway/api"
)

// compile prepares the error pages of a service.
func compile(list []api.ErrorPage) map[int]*Page {
	out := make(map[int]*Page, len(list))
	for _, p := range list {
		status, err := strconv.Atoi(strings.TrimSuffix(p.Status, "xx"))
		if err != nil || p.Text == "" { // a build from the archive of an older rack has no files
			continue
		}
		title := http.StatusText(status)
		if title == "" {
			title = "Error"
		}
		out[status] = NewPage(title, p.Text)
	}
	return out
}

// Page returns the page that the service has for a status with which the router answers, or nil. That for the status
// itself comes before that for its class.
func (e *Exchange) Page(status int) *Page {
	if e == nil {
		return nil
	}
	if own := e.options.pages[status]; own != nil {
		return own
	}
	return e.options.pages[status/100]
}
