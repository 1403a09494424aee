package links

import (
	"cmp"
	"net/url"
	"strings"

	"slipway/api"
)

// The variables in which the SDKs of AWS look for keys, and for another server than AWS.
const (
	AccessKey = "AWS_ACCESS_KEY_ID"
	Endpoint  = "AWS_ENDPOINT_URL_S3"
)

// fillBucket adds what a client needs for a URL such as s3://KEY:SECRET@BUCKET?endpoint=URL&region=NAME. names are all
// variables of the link. Keys, endpoint and region belong together, so a service that has keys gets none of them.
func fillBucket(env map[string]string, names []string, given string) {
	u, err := url.Parse(given)
	if err != nil || u.Scheme != "s3" || len(names) < 2 {
		return
	}
	endpoint, region := u.Query().Get("endpoint"), u.Query().Get("region")
	if name := strings.TrimSuffix(names[0], "URL") + "ENDPOINT"; endpoint != "" && env[name] == "" {
		env[name] = endpoint
	}
	secret, _ := u.User.Password()
	if env[AccessKey] != "" || secret == "" || endpoint == "" && region == "" {
		return
	}
	env[AccessKey], env["AWS_SECRET_ACCESS_KEY"] = u.User.Username(), secret
	if endpoint != "" {
		env[Endpoint] = endpoint
	}
	region = cmp.Or(region, api.BucketRegion)
	env["AWS_REGION"], env["AWS_DEFAULT_REGION"] = region, region
}
