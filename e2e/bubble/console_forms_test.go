package bubble

import (
	"bytes"
	"html"
	"io"
	"mime/multipart"
	"net/http"
	"net/url"
	"strings"

	"slipway/server"
)

// submitForm opens a form of the console as the admin, sends it, and returns the page that follows.
func (r *rack) submitForm(path string, form url.Values) (page string) {
	r.t.Helper()
	page, status := r.tryForm(path, form)
	if status != http.StatusOK {
		r.t.Fatalf("%s: status %d\n%s", path, status, page)
	}
	return page
}

// tryForm is submitForm for a form that the rack may refuse.
func (r *rack) tryForm(path string, form url.Values) (page string, status int) {
	r.t.Helper()
	c := (&convox{r: r}).program()
	defer c.http.CloseIdleConnections()
	cookie := c.signIn(strings.TrimSpace(r.file(server.AdminTokenFile)))
	for _, method := range []string{http.MethodGet, http.MethodPost} {
		for _, field := range hiddenField.FindAllStringSubmatch(page, -1) {
			form.Set(field[1], html.UnescapeString(field[2]))
		}
		request := c.form("/console/"+path, form)
		if strings.Contains(page, `enctype="multipart/form-data"`) {
			r.encodeAsMultipart(request, form)
		}
		request.Method = method
		request.Header.Set("Cookie", cookie)
		answer, err := c.http.Do(request)
		r.must(nil, err)
		body, err := io.ReadAll(answer.Body)
		answer.Body.Close()
		r.must(nil, err)
		if page, status = string(body), answer.StatusCode; status != http.StatusOK {
			break
		}
	}
	return html.UnescapeString(page), status
}

// encodeAsMultipart replaces a request's body with what a browser sends for a form that can have files.
func (r *rack) encodeAsMultipart(request *http.Request, form url.Values) {
	var body bytes.Buffer
	parts := multipart.NewWriter(&body)
	for name := range form {
		r.must(nil, parts.WriteField(name, form.Get(name)))
	}
	r.must(nil, parts.Close())
	request.Header.Set("Content-Type", parts.FormDataContentType())
	request.Body, request.GetBody, request.ContentLength = io.NopCloser(&body), nil, int64(body.Len())
}
