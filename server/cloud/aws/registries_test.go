package aws

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"slipway/api"
	"slipway/e2e/virtual"
)

// fixedAnswer answers every request in the same way.
type fixedAnswer struct {
	status int
	body   string
}

// RoundTrip implements http.RoundTripper.
func (a fixedAnswer) RoundTrip(req *http.Request) (*http.Response, error) {
	return &http.Response{StatusCode: a.status, Body: io.NopCloser(strings.NewReader(a.body)), Request: req}, nil
}

func TestAFailedExchangeTellsARefusalFromAnOutage(t *testing.T) {
	key := api.RegistryLogin{Server: "123456789012.dkr.ecr.eu-west-1.amazonaws.com", Username: "AKIA", Password: "hidden"}
	for answer, want := range map[fixedAnswer]api.Code{
		{400, `{"__type": "AccessDeniedException"}`}:       api.CodeInvalid,
		{400, `{"__type": "UnrecognizedClientException"}`}: api.CodeInvalid,
		{400, `{"__type": "ThrottlingException"}`}:         api.CodeUnavailable,
		{503, "<html>"}:                    api.CodeUnavailable,
		{200, `{"authorizationData": []}`}: api.CodeUnavailable,
		{200, `{"authorizationData": [{"authorizationToken": "?"}]}`}: api.CodeUnavailable,
	} {
		virtual.Test(t, func(t *testing.T) {
			_, err := Config{Client: &http.Client{Transport: answer}}.RegistryLogin(t.Context(), key)
			if api.CodeOf(err) != want || !strings.Contains(err.Error(), key.Server) || strings.Contains(err.Error(), "hidden") {
				t.Errorf("%v: want %s, got %s: %v", answer, want, api.CodeOf(err), err)
			}
		})
	}
}

// TestOnlyHostsOfECRGetItsPasswords: such a password is valid for every registry that its key may use.
func TestOnlyHostsOfECRGetItsPasswords(t *testing.T) {
	for server, want := range map[string]string{
		"123456789012.dkr.ecr.eu-west-1.amazonaws.com":             "eu-west-1",
		"123456789012.dkr.ecr-fips.us-gov-west-1.amazonaws.com":    "us-gov-west-1",
		"123456789012.dkr.ecr.cn-north-1.amazonaws.com.cn":         "cn-north-1",
		"123456789012.dkr-ecr.eu-west-1.on.aws":                    "eu-west-1",
		"123456789012.dkr.ecr.eu-west-1.amazonaws.com.example.com": "",
		"123456789012.dkr.ecr.s3.amazonaws.com":                    "",
		"123456789012.dkr.ecr.s3-eu-west-1.amazonaws.com":          "",
		"public.ecr.aws": "",
	} {
		login := api.RegistryLogin{Server: server, Username: api.RoleKey}
		if got := api.ECRRegion(server); got != want || login.IsAWSRole() != (want != "") {
			t.Errorf("%s is in the region %q, want %q", server, got, want)
		}
	}
}
