package awsjson

import (
	"bytes"
	"context"
	"encoding/xml"
	"maps"
	"net/http"
	"net/url"
	"strconv"
)

// versions are those of the services that take forms.
var versions = map[string]string{
	"autoscaling": "2011-01-01", "cloudformation": "2010-05-15", "ec2": "2016-11-15", "iam": "2010-05-08",
	"sts": "2011-06-15",
}

// Form has the parameters of a call.
type Form map[string]string

// With returns a form that also has a list, as name.1, name.2 and so on.
func (f Form) With(name string, values ...string) Form {
	out := Form{}
	maps.Copy(out, f)
	for i, value := range values {
		out[name+"."+strconv.Itoa(i+1)] = value
	}
	return out
}

// Where returns a form for EC2 with one more filter.
func (f Form) Where(name string, values ...string) Form {
	n := 1
	for f["Filter."+strconv.Itoa(n)+".Name"] != "" {
		n++
	}
	filter := "Filter." + strconv.Itoa(n)
	out := f.With(filter+".Value", values...)
	out[filter+".Name"] = name
	return out
}

// Query calls a service that takes a form, and reads the XML of its answer into out, unless that is nil.
func (c *Client) Query(ctx context.Context, service, action string, in Form, out any) error {
	form := url.Values{"Action": {action}, "Version": {versions[service]}}
	for name, value := range in {
		form.Set(name, value)
	}
	answer, _, err := c.Send(ctx, Request{Service: service, Method: http.MethodPost, Body: []byte(form.Encode()),
		Header: map[string]string{"Content-Type": "application/x-www-form-urlencoded; charset=utf-8"}})
	if err != nil || out == nil {
		return err
	}
	return xml.Unmarshal(answer, out)
}

// xmlRefusal finds the element Error, which each service puts somewhere else. code is "" if there is none.
func xmlRefusal(answer []byte) (code, message string) {
	d := xml.NewDecoder(bytes.NewReader(answer))
	for {
		token, err := d.Token()
		if err != nil {
			return "", ""
		}
		if start, ok := token.(xml.StartElement); ok && start.Name.Local == "Error" {
			var told struct{ Code, Message string }
			_ = d.DecodeElement(&told, &start) // what is missing stays empty
			return told.Code, told.Message
		}
	}
}
