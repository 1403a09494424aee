package awsjson

import (
	"errors"

	"github.com/aws/aws-sdk-go-v2/aws"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/smithy-go"
)

// Keys returns an access key with its secret key.
func Keys(access, secret string) aws.CredentialsProvider {
	return credentials.NewStaticCredentialsProvider(access, secret, "")
}

// Refusal is what AWS answers instead of doing something.
type Refusal struct {
	Code, Message string
	Request       string // its ID
}

// RefusalOf returns the refusal in an error of a call. ok is false if there was no answer.
func RefusalOf(err error) (r Refusal, ok bool) {
	refused, ok := errors.AsType[smithy.APIError](err)
	if !ok {
		return r, false
	}
	r.Code, r.Message = refused.ErrorCode(), refused.ErrorMessage()
	if answer, told := errors.AsType[*awshttp.ResponseError](err); told {
		r.Request = answer.RequestID
	}
	return r, true
}
