package bucket

import (
	"crypto/hmac"
	"crypto/sha256"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/aws/smithy-go/encoding/httpbinding"
	"github.com/gofiber/fiber/v3"
	"github.com/versity/versitygw/s3api/utils"
	"github.com/versity/versitygw/s3err"

	"slipway/api"
)

// Constants of Signature Version 4.
const (
	timeFormat      = "20060102T150405Z"
	dayFormat       = "20060102"
	unsignedPayload = "UNSIGNED-PAYLOAD"
)

// signingKey derives a day's key for Signature Version 4.
func signingKey(secret, day string) []byte {
	key := []byte("AWS4" + secret)
	for _, part := range []string{day, api.BucketRegion, "s3", "aws4_request"} {
		mac := hmac.New(sha256.New, key)
		mac.Write([]byte(part))
		key = mac.Sum(nil)
	}
	return key
}

// selectSecret tells the library which secret key has signed an Authorization header. The library then checks the
// request itself, and explains what is wrong with one that no valid key has signed.
func (k keyring) selectSecret(ctx fiber.Ctx) error {
	header := ctx.Get(fiber.HeaderAuthorization)
	signed, badHeader := utils.ParseAuthorization(header)
	at, badTime := time.Parse(timeFormat, ctx.Get("X-Amz-Date", ctx.Get("Date")))
	if badHeader != nil || badTime != nil {
		return nil
	}
	length := int64(max(0, ctx.Request().Header.ContentLength()))
	secret, err := k.find(signed.Access, func(secret string) bool {
		key := signingKey(secret, signed.Date)
		_, err := utils.CheckValidSignature(ctx, signed, key, ctx.Get("X-Amz-Content-Sha256"), at, length)
		return err == nil
	})
	if secret != "" { // the signature does not cover the access key
		header = strings.Replace(header, "Credential="+signed.Access+"/", "Credential="+alias(secret)+"/", 1)
		ctx.Request().Header.Set(fiber.HeaderAuthorization, header)
	}
	return err
}

// acceptURL checks a URL that was presigned with Signature Version 4.
func (k keyring) acceptURL(ctx fiber.Ctx) error {
	signed, _, err := utils.ParsePresignedURIParts(ctx, api.BucketRegion)
	if err != nil {
		return err
	}
	var refusal error = s3err.GetInvalidAccessKeyIdErr(signed.Access)
	secret, err := k.find(signed.Access, func(secret string) bool {
		refusal = utils.CheckPresignedSignature(ctx, signed, signingKey(secret, signed.Date[:len(dayFormat)]))
		return refusal == nil
	})
	if err != nil {
		return err
	}
	if secret == "" {
		return refusal
	}
	return signAgain(ctx, secret)
}

// signAgain turns a verified presigned URL into a request with an Authorization header.
func signAgain(ctx fiber.Ctx, secret string) error {
	query := moveToHeaders(ctx).Encode()
	ctx.Request().URI().SetQueryString(query)
	header := &ctx.Request().Header
	header.Set("X-Amz-Content-Sha256", unsignedPayload)
	r := &http.Request{Method: ctx.Method(), Host: string(header.Host()), Header: http.Header{}}
	r.URL = &url.URL{Path: ctx.Path(), RawPath: httpbinding.EscapePath(ctx.Path(), false), RawQuery: query}
	for name, value := range amzHeaders(ctx) {
		r.Header.Set(name, value)
	}
	signer := v4.NewSigner(func(o *v4.SignerOptions) { o.DisableURIPathEscaping = true })
	keys := aws.Credentials{AccessKeyID: alias(secret), SecretAccessKey: secret}
	if err := signer.SignHTTP(ctx, keys, r, unsignedPayload, "s3", api.BucketRegion, time.Now()); err != nil {
		return err
	}
	header.Set("X-Amz-Date", r.Header.Get("X-Amz-Date"))
	header.Set(fiber.HeaderAuthorization, r.Header.Get(fiber.HeaderAuthorization))
	return nil
}

// moveToHeaders sets the headers that a presigned URL carries in its query, where the library would ignore them. It
// returns the rest of the query, without the signature.
func moveToHeaders(ctx fiber.Ctx) url.Values {
	rest := url.Values{}
	query := ctx.Request().URI().QueryArgs()
	const sdkChecksum = "x-amz-sdk-checksum-algorithm"
	for name, value := range query.All() {
		switch lower := strings.ToLower(string(name)); {
		case signatureParameters[lower]:
		case lower == sdkChecksum, strings.HasPrefix(lower, "x-amz-checksum-") && query.Has(sdkChecksum):
			// The JavaScript SDK adds the checksum of an empty body to each URL that it presigns.
		case strings.HasPrefix(lower, "x-amz-"):
			ctx.Request().Header.Set(lower, string(value))
		default:
			rest.Add(string(name), string(value))
		}
	}
	return rest
}

// signatureParameters are the query parameters that make up a signature, in lower case.
var signatureParameters = map[string]bool{
	"x-amz-algorithm": true, "x-amz-credential": true, "x-amz-date": true, "x-amz-expires": true,
	"x-amz-signedheaders": true, "x-amz-signature": true,
	"awsaccesskeyid": true, "expires": true, "signature": true,
}
