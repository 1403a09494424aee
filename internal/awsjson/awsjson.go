// Package awsjson calls the services of AWS whose protocol is JSON. The rack makes few of these calls, and the SDK has
// a large module for each service. What is hard to do right comes from the SDK: keys, signatures and when to try again.
package awsjson

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/smithy-go"
	smithyhttp "github.com/aws/smithy-go/transport/http"
)

// Client makes calls in one region.
type Client struct {
	Region string
	// Endpoint replaces the addresses of AWS, for a service with the same API; "" for AWS.
	Endpoint string
	Keys     aws.CredentialsProvider
	HTTP     aws.HTTPClient
	// Retries decides when to try again; nil never does. All clients of an account share one.
	Retries aws.RetryerV2
}

// Call is a call. Its errors are those of the SDK: smithy.APIError with the code, and awshttp.ResponseError with the ID
// of the request.
type Call struct {
	Service string // in addresses and signatures
	Action  string // the header X-Amz-Target; "" for services with paths
	// Method and Path are those of a service with paths. Path may have a query.
	Method, Path string
	In, Out      any // nil for none
}

// answerMax limits an answer, in bytes.
const answerMax = 4 << 20

// Do makes a call. It returns the ID of the request, if there was an answer.
func (c *Client) Do(ctx context.Context, call Call) (request string, err error) {
	var body []byte
	if call.In != nil {
		if body, err = json.Marshal(call.In); err != nil {
			return "", err
		}
	}
	for attempt := 1; ; attempt++ {
		request, err = c.try(ctx, call, body)
		if err == nil || ctx.Err() != nil || c.Retries == nil || attempt >= c.Retries.MaxAttempts() ||
			!c.Retries.IsErrorRetryable(err) {
			return request, err
		}
		release, spent := c.Retries.GetRetryToken(ctx, err)
		if spent != nil {
			return request, err
		}
		wait, _ := c.Retries.RetryDelay(attempt, err) // without one, at once
		select {
		case <-ctx.Done():
			return request, err
		case <-time.After(wait):
		}
		_ = release(nil) // it only gives the token back
	}
}

// try makes a call once.
func (c *Client) try(ctx context.Context, call Call, body []byte) (request string, err error) {
	at := c.address(call.Service) + "/" + strings.TrimPrefix(call.Path, "/")
	r, err := http.NewRequestWithContext(ctx, cmp.Or(call.Method, http.MethodPost), at, bytes.NewReader(body))
	if err != nil {
		return "", err
	}
	r.Header.Set("Content-Type", "application/json")
	if call.Action != "" {
		r.Header.Set("Content-Type", "application/x-amz-json-1.1")
		r.Header.Set("X-Amz-Target", call.Action)
	}
	keys, err := c.Keys.Retrieve(ctx)
	if err != nil {
		return "", err
	}
	sum := sha256.Sum256(body)
	err = v4.NewSigner().SignHTTP(ctx, keys, r, hex.EncodeToString(sum[:]), call.Service, c.Region, time.Now())
	if err != nil {
		return "", err
	}
	res, err := c.HTTP.Do(r)
	if err != nil {
		return "", &smithyhttp.RequestSendError{Err: err}
	}
	defer res.Body.Close()
	request = res.Header.Get("X-Amzn-Requestid")
	answer, err := io.ReadAll(io.LimitReader(res.Body, answerMax))
	if err != nil {
		return request, &smithyhttp.RequestSendError{Err: err}
	}
	if res.StatusCode/100 != 2 {
		return request, refused(res, request, answer)
	}
	if call.Out == nil || len(answer) == 0 {
		return request, nil
	}
	return request, json.Unmarshal(answer, call.Out)
}

// address returns where a service is.
func (c *Client) address(service string) string {
	if c.Endpoint != "" {
		return strings.TrimSuffix(c.Endpoint, "/")
	}
	return "https://" + service + "." + c.Region + "." + Domain(c.Region)
}

// Domain returns the domain in which AWS has the names of a region.
func Domain(region string) string {
	if strings.HasPrefix(region, "cn-") {
		return "amazonaws.com.cn"
	}
	return "amazonaws.com"
}

// refused returns an answer as an error of the SDK.
func refused(res *http.Response, request string, answer []byte) error {
	var told struct {
		Type      string `json:"__type"`
		ErrorCode string // of services with paths
		Message   string // JSON ignores the case of its name
	}
	_ = json.Unmarshal(answer, &told) // something between the rack and AWS may answer in another way
	code := told.Type[strings.LastIndexByte(told.Type, '#')+1:]
	return &awshttp.ResponseError{RequestID: request, ResponseError: &smithyhttp.ResponseError{
		Response: &smithyhttp.Response{Response: res},
		Err:      &smithy.GenericAPIError{Code: cmp.Or(code, told.ErrorCode, res.Status), Message: told.Message},
	}}
}
