package endpoint

import (
	"net/url"
	"slices"
	"strconv"
	"strings"

	"slipway/api"
	"slipway/api/pattern"
)

// CloudWatch is CloudWatch Logs of AWS. Its calls are signed.
const CloudWatch Format = "cloudwatch"

// Logs is a group of CloudWatch Logs.
type Logs struct {
	Group, Region string
	AccessKey     string // api.RoleKey, or one whose secret key is in the header SecretKey of the target
	// Days is how long a group that the log drain creates keeps its lines; 0 for ever.
	Days int
}

// SecretKey is the header with the secret key. It is used for signatures, and never sent.
const SecretKey = "Secret-Key"

var (
	groupRule  = pattern.New(`^[A-Za-z0-9_/.-]+$`)
	regionRule = pattern.New(`^[a-z]{2,8}(-[a-z]{2,12}){1,3}-[0-9]{1,2}$`)
	keyRule    = pattern.New(`^[A-Za-z0-9_]{4,128}$`)
	// retentions are the numbers of days that AWS accepts.
	retentions = []int{
		1, 3, 5, 7, 14, 30, 60, 90, 120, 150, 180, 365, 400, 545, 731, 1096, 1827, 2192, 2557, 2922, 3288, 3653,
	}
)

func ofCloudWatch(t api.DrainTarget, u *url.URL) (Endpoint, error) {
	e := Endpoint{Format: CloudWatch, Logs: Logs{Group: u.Host + u.Path}}
	if !groupRule.MatchString(e.Logs.Group) || len(e.Logs.Group) > 512 || u.User != nil || u.Fragment != "" {
		return e, api.Errorf(api.CodeInvalid,
			"the URL does not name a group of CloudWatch Logs; write it as cloudwatch:///slipway/apps?region=eu-west-1&access-key=AK")
	}
	for name, values := range u.Query() {
		value := values[0]
		switch name {
		case "region":
			e.Logs.Region = value
		case "access-key":
			e.Logs.AccessKey = value
		case "endpoint":
			at, err := url.Parse(value)
			if err != nil || at.Scheme != "https" && at.Scheme != "http" || at.Host == "" || at.User != nil {
				return e, api.Errorf(api.CodeInvalid, "the endpoint is not a URL such as https://logs.example.com; leave it out for AWS")
			}
			e.URL = value
		case "days":
			var err error
			if e.Logs.Days, err = strconv.Atoi(value); err != nil || !slices.Contains(retentions, e.Logs.Days) {
				return e, api.Errorf(api.CodeInvalid, "AWS does not keep logs for %.20q days; use %s", value, numbers(retentions))
			}
		default:
			return e, api.Errorf(api.CodeInvalid,
				"a log drain to CloudWatch has no option %.50q; it has region, access-key, days and endpoint", name)
		}
	}
	switch role := e.Logs.AccessKey == api.RoleKey; {
	case !regionRule.MatchString(e.Logs.Region):
		return e, api.Errorf(api.CodeInvalid, "a log drain to CloudWatch needs its region, such as ?region=eu-west-1")
	case role && len(t.Headers) > 0:
		return e, api.Errorf(api.CodeInvalid, "with the role of the nodes, a log drain needs no secret key; leave out --header")
	case !role && (!keyRule.MatchString(e.Logs.AccessKey) || t.Headers[SecretKey] == "" || len(t.Headers) > 1):
		return e, api.Errorf(api.CodeInvalid, "a log drain to CloudWatch needs keys: add &access-key=AK to the URL, and "+
			"--header %s < secret; for the role of the nodes, add &access-key=role", SecretKey)
	case t.Guarded || t.Template != "":
		return e, api.Errorf(api.CodeInvalid, "only `slipway rack drains add` can send logs to CloudWatch")
	}
	return e, nil
}

func numbers(list []int) string {
	var out []string
	for _, n := range list {
		out = append(out, strconv.Itoa(n))
	}
	return strings.Join(out[:len(out)-1], ", ") + " or " + out[len(out)-1]
}
