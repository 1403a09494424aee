package aws

import (
	"cmp"
	"context"
	"encoding/base64"
	"net/http"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws/retry"

	"slipway/api"
	"slipway/internal/awsjson"
)

// exchangeMax limits how long a build waits for a password of ECR.
const exchangeMax = 30 * time.Second

// RegistryLogin exchanges an access key, or the role of this machine, for a login to ECR that lasts 12 hours. It does
// not use the rack's AWS account, because the registry may belong to another one.
func (c Config) RegistryLogin(ctx context.Context, key api.RegistryLogin) (api.RegistryLogin, error) {
	ctx, cancel := context.WithTimeout(ctx, exchangeMax)
	defer cancel()
	region, host := api.ECRRegion(key.Server), "api.ecr"
	if strings.Contains(key.Server, "ecr-fips.") {
		host = "ecr-fips"
	}
	client := awsjson.Client{Region: region, Endpoint: "https://" + host + "." + region + "." + awsjson.Domain(region),
		Keys: awsjson.Keys(key.Username, key.Password), HTTP: cmp.Or(c.Client, http.DefaultClient),
		Retries: retry.NewStandard()}
	var out struct {
		AuthorizationData []struct{ AuthorizationToken string }
	}
	_, err := client.Do(ctx, awsjson.Call{Service: "ecr",
		Action: "AmazonEC2ContainerRegistry_V20150921.GetAuthorizationToken", In: struct{}{}, Out: &out})
	if err != nil {
		return api.RegistryLogin{}, explainExchange(err, key)
	}
	for _, data := range out.AuthorizationData {
		token, err := base64.StdEncoding.DecodeString(data.AuthorizationToken)
		if user, password, ok := strings.Cut(string(token), ":"); ok && err == nil {
			return api.RegistryLogin{Server: key.Server, Username: user, Password: password}, nil
		}
	}
	return api.RegistryLogin{}, api.Errorf(api.CodeUnavailable,
		"AWS sent no valid password for registry %s; try again later", key.Server)
}

// explainExchange tells a login that must be fixed from an outage, during which builds may use known base images.
func explainExchange(err error, key api.RegistryLogin) error {
	no, refused := awsjson.RefusalOf(err)
	switch {
	case api.CodeOf(err) == api.CodeInvalid:
		return api.Errorf(api.CodeInvalid, "the server cannot get a password for registry %s: %v", key.Server, err)
	case refused && !retry.NewStandard().IsErrorRetryable(err):
		return api.Errorf(api.CodeInvalid, "AWS refuses a password for registry %s to the login %s (%s: %.200s); allow it "+
			"ecr:GetAuthorizationToken, or replace it: slipway rack registries add %[1]s ACCESS_KEY_ID",
			key.Server, key.Username, no.Code, no.Message)
	}
	return api.Errorf(api.CodeUnavailable, "the server cannot get a password for registry %s from AWS: %.300s; try again "+
		"later", key.Server, err)
}
