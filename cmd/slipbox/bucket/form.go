package bucket

import (
	"bytes"
	"errors"
	"io"
	"mime/multipart"
	"net/http"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/gofiber/fiber/v3"
	"github.com/versity/versitygw/s3api/utils"
	"github.com/versity/versitygw/s3err"
)

// fileNameVariable stands for the name of the uploaded file in the fields of a form.
const fileNameVariable = "${filename}"

// expansionMax limits the bytes that the name adds to a form, whose signature has not been checked yet.
const expansionMax = 20 << 10

// prepareForms rewrites an upload from an HTML form before the library checks its policy. The library does not know
// fileNameVariable, and stores everything after the start of the first file as the object.
func prepareForms(ctx fiber.Ctx) error {
	header := &ctx.Request().Header
	_, key, _ := strings.Cut(strings.TrimPrefix(ctx.Path(), "/"), "/")
	if !header.IsPost() || key != "" || len(header.MultipartFormBoundary()) == 0 || header.ContentLength() <= 0 {
		return ctx.Next()
	}
	err := rewriteForm(ctx)
	if refusal, ok := errors.AsType[s3err.APIError](err); ok {
		ctx.Set(fiber.HeaderContentType, fiber.MIMEApplicationXML)
		ctx.Set(fiber.HeaderAccessControlAllowOrigin, "*") // so that the page can read the reason
		return ctx.Status(refusal.HTTPStatusCode).Send(refusal.XMLBody(utils.EnsureRequestIDs(ctx)))
	}
	if err != nil {
		return err
	}
	defer ctx.Request().ResetBody() // closes the file
	return ctx.Next()
}

// rewriteForm replaces the body of a request by its expanded fields, followed by its one file.
func rewriteForm(ctx fiber.Ctx) error {
	if ctx.Get(fiber.HeaderContentEncoding) != "" {
		return badForm("the request has a Content-Encoding header. Send that as a field of the form")
	}
	form, err := ctx.Request().MultipartForm() // the HTTP server has parsed it already
	if err != nil {
		return s3err.GetAPIError(s3err.ErrMalformedPOSTRequest)
	}
	file, err := takeFile(form)
	if err != nil {
		return err
	}
	var head bytes.Buffer
	w := multipart.NewWriter(&head)
	if err := writeFields(w, form.Value, file.name); err != nil {
		return errors.Join(err, file.Close())
	}
	tail := "\r\n--" + w.Boundary() + "--\r\n"
	body := struct {
		io.Reader
		io.Closer
	}{io.MultiReader(&head, file, strings.NewReader(tail)), file}
	ctx.Request().SetBodyStream(body, head.Len()+int(file.size)+len(tail))
	ctx.Request().Header.SetContentType(w.FormDataContentType())
	return nil
}

// formFile is the content that a form uploads.
type formFile struct {
	io.ReadCloser
	name string // without directories; "" if the client sent none
	size int64
}

// takeFile opens the only file of a form. That can also be the text of the field "file", which it removes.
func takeFile(form *multipart.Form) (formFile, error) {
	var files []*multipart.FileHeader
	for _, some := range form.File {
		files = append(files, some...)
	}
	var texts []string
	for name, values := range form.Value {
		if strings.EqualFold(name, "file") {
			texts = append(texts, values...)
			delete(form.Value, name)
		}
	}
	if len(files)+len(texts) != 1 {
		return formFile{}, badForm("it does not have exactly one file. Send one request for each file")
	}
	if len(texts) == 1 {
		return formFile{ReadCloser: io.NopCloser(strings.NewReader(texts[0])), size: int64(len(texts[0]))}, nil
	}
	content, err := files[0].Open()
	path := files[0].Filename
	return formFile{content, path[strings.LastIndexAny(path, `/\`)+1:], files[0].Size}, err
}

// writeFields writes the fields of a form with the name of its file filled in, and begins the part for the file.
func writeFields(w *multipart.Writer, fields map[string][]string, fileName string) error {
	usable := fileName != "" && utf8.ValidString(fileName) && !strings.ContainsFunc(fileName, unicode.IsControl)
	keys, growth := 0, 0
	for name, values := range fields {
		if strings.EqualFold(name, "key") {
			keys += len(values)
		}
		for _, value := range values {
			if !usable && strings.Contains(value, fileNameVariable) {
				return badForm("it uses " + fileNameVariable + ", and the file has no valid name. Send a name in UTF-8")
			}
			growth += strings.Count(value, fileNameVariable) * len(fileName)
			if growth > expansionMax {
				return badForm("the name of the file makes its fields too long. Choose a shorter name")
			}
			if err := w.WriteField(name, strings.ReplaceAll(value, fileNameVariable, fileName)); err != nil {
				return err
			}
		}
	}
	if keys > 1 {
		return badForm("it has more than one key. Send the field once")
	}
	_, err := w.CreateFormField("file")
	return err
}

func badForm(why string) error {
	return s3err.APIError{Code: "InvalidArgument", HTTPStatusCode: http.StatusBadRequest,
		Description: "The bucket cannot store this form, because " + why + "."}
}
