// Package awsjson calls services of AWS: those whose protocol is JSON, and a few with forms and XML. Slipway makes few
// of these calls, and the SDK has a large module for each service. What is hard to do right comes from the SDK: keys,
// signatures and when to try again.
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
	r := Request{Service: call.Service, Method: cmp.Or(call.Method, http.MethodPost), Path: call.Path,
		Header: map[string]string{"Content-Type": "application/json"}}
	if call.Action != "" {
		r.Header["Content-Type"], r.Header["X-Amz-Target"] = "application/x-amz-json-1.1", call.Action
	}
	if call.In != nil {
		if r.Body, err = json.Marshal(call.In); err != nil {
			return "", err
		}
	}
	answer, request, err := c.Send(ctx, r)
	if err != nil || call.Out == nil || len(answer) == 0 {
		return request, err
	}
	return request, json.Unmarshal(answer, call.Out)
}

// Request is a call in any protocol.
type Request struct {
	Service, Method, Path string // as in Call
	Header                map[string]string
	Body                  []byte
}

// Send signs a request and sends it. It returns the answer, and the ID of the request.
func (c *Client) Send(ctx context.Context, r Request) (answer []byte, request string, err error) {
	for attempt := 1; ; attempt++ {
		answer, request, err = c.try(ctx, r)
		if err == nil || ctx.Err() != nil || c.Retries == nil || attempt >= c.Retries.MaxAttempts() ||
			!c.Retries.IsErrorRetryable(err) || hasExpiredKeys(err) {
			return answer, request, err
		}
		release, spent := c.Retries.GetRetryToken(ctx, err)
		if spent != nil {
			return answer, request, err
		}
		wait, _ := c.Retries.RetryDelay(attempt, err) // without one, at once
		select {
		case <-ctx.Done():
			return answer, request, err
		case <-time.After(wait):
		}
		_ = release(nil) // it only gives the token back
	}
}

// hasExpiredKeys reports whether AWS has refused expired keys. The SDK retries that, because it fetches new keys first.
// This client would send the same ones again.
func hasExpiredKeys(err error) bool {
	no, refused := RefusalOf(err)
	return refused && (no.Code == "ExpiredToken" || no.Code == "ExpiredTokenException")
}

// try sends a request once.
func (c *Client) try(ctx context.Context, in Request) (answer []byte, request string, err error) {
	at := c.Address(in.Service) + "/" + strings.TrimPrefix(in.Path, "/")
	r, err := http.NewRequestWithContext(ctx, in.Method, at, bytes.NewReader(in.Body))
	if err != nil {
		return nil, "", err
	}
	for name, value := range in.Header {
		r.Header.Set(name, value)
	}
	keys, err := c.Keys.Retrieve(ctx)
	if err != nil {
		return nil, "", err
	}
	sum := sha256.Sum256(in.Body)
	hash, s3 := hex.EncodeToString(sum[:]), in.Service == "s3"
	if s3 {
		r.Header.Set("X-Amz-Content-Sha256", hash)
	}
	signer := v4.NewSigner(func(o *v4.SignerOptions) { o.DisableURIPathEscaping = s3 })
	if err = signer.SignHTTP(ctx, keys, r, hash, in.Service, c.Region, time.Now()); err != nil {
		return nil, "", err
	}
	res, err := c.HTTP.Do(r)
	if err != nil {
		return nil, "", &smithyhttp.RequestSendError{Err: err}
	}
	defer res.Body.Close()
	request = cmp.Or(res.Header.Get("X-Amzn-Requestid"), res.Header.Get("X-Amz-Request-Id"))
	if answer, err = io.ReadAll(io.LimitReader(res.Body, answerMax)); err != nil {
		return nil, request, &smithyhttp.RequestSendError{Err: err}
	}
	if res.StatusCode/100 != 2 {
		return nil, request, refused(res, request, answer)
	}
	return answer, request, nil
}

// Address returns where a service is.
func (c *Client) Address(service string) string {
	if c.Endpoint != "" {
		return strings.TrimSuffix(c.Endpoint, "/")
	}
	return "https://" + service + "." + c.Region + "." + Domain(c.Region)
}

// Domain returns the domain in which AWS has the names of a region.
func Domain(region string) string {
	switch {
	case strings.HasPrefix(region, "cn-"):
		return "amazonaws.com.cn"
	case strings.HasPrefix(region, "eusc-"):
		return "amazonaws.eu"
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
	if code, message := xmlRefusal(answer); code != "" {
		told.ErrorCode, told.Message = code, message
	}
	code := told.Type[strings.LastIndexByte(told.Type, '#')+1:]
	return &awshttp.ResponseError{RequestID: request, ResponseError: &smithyhttp.ResponseError{
		Response: &smithyhttp.Response{Response: res},
		Err:      &smithy.GenericAPIError{Code: cmp.Or(code, told.ErrorCode, res.Status), Message: told.Message},
	}}
}
