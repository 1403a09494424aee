package awsfake

import (
	"bytes"
	"encoding/xml"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

// lostStatus marks an answer that does not arrive.
const lostStatus = 599

// direct calls a handler in the place of a network.
type direct struct{ http.Handler }

// RoundTrip implements http.RoundTripper.
func (d direct) RoundTrip(r *http.Request) (*http.Response, error) {
	if err := r.Context().Err(); err != nil {
		return nil, err
	}
	if r.Body == nil {
		r.Body = http.NoBody
	}
	defer r.Body.Close()
	w := httptest.NewRecorder()
	d.ServeHTTP(w, r)
	if w.Code == lostStatus {
		return nil, errors.New("connection reset by peer")
	}
	answer := w.Result()
	answer.Request = r
	return answer, nil
}

// node is a piece of XML.
type node []any

// tag returns an element with a text or with others.
func tag(name string, content any) node {
	if inner, ok := content.(node); ok {
		return append(append(node{"<" + name + ">"}, inner...), "</"+name+">")
	}
	var b bytes.Buffer
	_ = xml.EscapeText(&b, []byte(fmt.Sprint(content))) // a buffer takes everything
	return node{"<" + name + ">" + b.String() + "</" + name + ">"}
}

// String returns the text of the XML.
func (n node) String() string {
	var b strings.Builder
	for _, part := range n {
		fmt.Fprint(&b, part)
	}
	return b.String()
}

// form is the input of a call. A parameter that nobody reads is refused, so that the fake accepts nothing by mistake.
type form struct {
	url.Values
	read map[string]bool
	// needs records that the caller must have the right to another action as well.
	needs func(action string)
}

func (f form) text(name string) string {
	f.read[name] = true
	return f.Get(name)
}

func (f form) number(name string) int {
	n, _ := strconv.Atoi(f.text(name)) // missing means 0
	return n
}

func (f form) flag(name string) bool { return f.text(name) == "true" }

// list reads the members of a list.
func (f form) list(name string) (out []string) {
	for i := 1; f.Has(fmt.Sprintf("%s.%d", name, i)); i++ {
		out = append(out, f.text(fmt.Sprintf("%s.%d", name, i)))
	}
	return out
}

// members reads the tags of a call to SNS.
func (f form) members(name string) map[string]string {
	out := map[string]string{}
	for i := 1; f.Has(fmt.Sprintf("%s.member.%d.Key", name, i)); i++ {
		out[f.text(fmt.Sprintf("%s.member.%d.Key", name, i))] = f.text(fmt.Sprintf("%s.member.%d.Value", name, i))
	}
	return out
}

func (f form) tags() map[string]string {
	out := map[string]string{}
	if f.Has("Tags.Tag.1.Key") {
		f.needs("AddTagsToResource")
	}
	for i := 1; f.Has(fmt.Sprintf("Tags.Tag.%d.Key", i)); i++ {
		out[f.text(fmt.Sprintf("Tags.Tag.%d.Key", i))] = f.text(fmt.Sprintf("Tags.Tag.%d.Value", i))
	}
	return out
}

// rest refuses a call with parameters that nobody has read.
func (f form) rest() *refusal {
	var rest []string
	for name := range f.Values {
		if !f.read[name] {
			rest = append(rest, name)
		}
	}
	slices.Sort(rest)
	if len(rest) > 0 {
		return refuse("InvalidParameterValue", "this fake does not know the parameters %s", strings.Join(rest, ", "))
	}
	return nil
}

// tagList returns tags as AWS lists them.
func tagList(tags map[string]string) (out node) {
	for key, value := range tags {
		out = append(out, tag("Tag", node{tag("Key", key), tag("Value", value)}))
	}
	return out
}
