package bucket

import (
	"errors"
	"net/http"
	"net/url"
	"strings"

	"github.com/gofiber/fiber/v3"
	"github.com/versity/versitygw/s3api/utils"
	"github.com/versity/versitygw/s3err"
	"golang.org/x/sync/semaphore"
)

// front sees each request before the library does, and rewrites or refuses what the library would get wrong.
type front struct {
	store   store
	keys    keyring
	rules   rules
	uploads *semaphore.Weighted
}

// handle is a middleware.
func (f front) handle(ctx fiber.Ctx) error {
	if header := &ctx.Request().Header; header.IsPut() || header.IsPost() {
		if !f.uploads.TryAcquire(1) {
			return refuse(ctx, s3err.GetAPIError(s3err.ErrSlowDown))
		}
		defer f.uploads.Release(1)
	}
	encoded := string(ctx.Request().URI().PathOriginal())
	path, err := url.PathUnescape(encoded)
	if err != nil {
		return refuse(ctx, s3err.GetAPIError(s3err.ErrInvalidURI))
	}
	bucket, key, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/")
	if key == "" && isForm(ctx) {
		return f.handleForm(ctx)
	}
	ctx.Path(path) // the library's signature checks expect a decoded path
	err = f.prepare(ctx, bucket, key)
	ctx.Path(encoded)
	if err != nil {
		return refuse(ctx, err)
	}
	return ctx.Next()
}

// prepare handles a request that is not a form. key is empty if the request is for the bucket itself.
func (f front) prepare(ctx fiber.Ctx, bucket, key string) (err error) {
	switch method := ctx.Method(); {
	case method == http.MethodOptions:
		return nil
	case utils.IsPresignedURLAuthV2(ctx):
		err = f.keys.acceptURLV2(ctx)
	case utils.IsPresignedURLAuth(ctx):
		err = f.keys.acceptURL(ctx)
	case ctx.Get(fiber.HeaderAuthorization) != "":
		err = f.keys.selectSecret(ctx)
	case key != "" && (method == http.MethodGet || method == http.MethodHead):
		f.allowPublicRead(ctx, bucket, key)
	}
	if err != nil || key == "" {
		return err
	}
	if err := checkOperation(ctx); err != nil {
		return err
	}
	if err := checkKey(key); err != nil && ctx.Method() == http.MethodPut { // the library refuses some without a reason
		return err
	}
	return f.rules.apply(ctx, amzHeaders(ctx))
}

// amzHeaders returns a request's x-amz-* headers, with their names in lower case.
func amzHeaders(ctx fiber.Ctx) map[string]string {
	headers := map[string]string{}
	for name, value := range ctx.Request().Header.All() {
		if name := strings.ToLower(string(name)); strings.HasPrefix(name, "x-amz-") {
			addValue(headers, name, string(value))
		}
	}
	return headers
}

// addValue joins the values of a repeated header or field with commas, as S3 does.
func addValue(values map[string]string, name, value string) {
	if before, repeated := values[name]; repeated {
		value = before + "," + value
	}
	values[name] = value
}

// refuse answers with an S3 error. Other errors go to the library, which logs them and answers with status 500.
func refuse(ctx fiber.Ctx, err error) error {
	refusal, ok := errors.AsType[s3err.S3Error](err)
	if !ok {
		return err
	}
	ctx.Set(fiber.HeaderContentType, fiber.MIMEApplicationXML)
	ctx.Set(fiber.HeaderAccessControlAllowOrigin, "*") // so that the page can read the reason
	return ctx.Status(refusal.StatusCode()).Send(refusal.XMLBody(utils.EnsureRequestIDs(ctx)))
}
