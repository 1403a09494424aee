package bucket

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"io/fs"
	"maps"
	"mime"
	"mime/multipart"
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

// isForm reports whether a request to a bucket is an upload from an HTML form.
func isForm(ctx fiber.Ctx) bool {
	return ctx.Request().Header.IsPost() && boundaryOf(ctx) != "" && ctx.Request().Header.ContentLength() > 0
}

// boundaryOf returns what separates the fields of a form, or "" if the request has another content type.
func boundaryOf(ctx fiber.Ctx) string {
	kind, parameters, err := mime.ParseMediaType(ctx.Get(fiber.HeaderContentType))
	if err != nil || kind != fiber.MIMEMultipartForm {
		return ""
	}
	return parameters["boundary"]
}

// handleForm rewrites an upload from an HTML form before the library checks its policy. The library does not know
// fileNameVariable, and stores everything after the start of the first file as the object.
func (f front) handleForm(ctx fiber.Ctx) error {
	form, err := readForm(ctx)
	if err != nil {
		return refuse(ctx, err)
	}
	defer form.RemoveAll()
	file, err := takeFile(form)
	if err != nil {
		return refuse(ctx, err)
	}
	defer file.Close()
	if err := f.rewriteForm(ctx, form.Value, file); err != nil {
		return refuse(ctx, err)
	}
	defer ctx.Request().ResetBody() // the body reads from the file
	return ctx.Next()
}

// readForm reads a request's whole body. Its file waits on the disk, so a slow client holds little memory.
func readForm(ctx fiber.Ctx) (*multipart.Form, error) {
	if ctx.Get(fiber.HeaderContentEncoding) != "" {
		return nil, badForm("the request has a Content-Encoding header. Send that as a field of the form")
	}
	// The library follows the original body through this reader, and reads the rewritten one once the key is gone.
	body, ok := utils.ContextKeyBodyStream.Get(ctx).(io.Reader)
	if !ok {
		return nil, s3err.GetAPIError(s3err.ErrMalformedPOSTRequest)
	}
	utils.ContextKeyBodyStream.Delete(ctx)
	form, err := multipart.NewReader(body, boundaryOf(ctx)).ReadForm(0)
	if _, onDisk := errors.AsType[*fs.PathError](err); onDisk {
		return nil, forClient(err)
	}
	if err != nil {
		return nil, s3err.GetAPIError(s3err.ErrMalformedPOSTRequest)
	}
	if _, err := io.Copy(io.Discard, body); err != nil {
		return nil, errors.Join(s3err.GetAPIError(s3err.ErrIncompleteBody), form.RemoveAll())
	}
	return form, nil
}

// rewriteForm replaces the body of a request by its expanded fields, followed by its one file.
func (f front) rewriteForm(ctx fiber.Ctx, values map[string][]string, file formFile) error {
	fields, err := expandFields(values, file.name)
	if err != nil {
		return err
	}
	if err := f.keys.acceptForm(fields); err != nil {
		return err
	}
	if key := fields["key"]; key != "" {
		if err := checkKey(key); err != nil { // the library refuses some without a reason
			return err
		}
	}
	options := maps.Clone(fields)
	options[aclHeader] = cmp.Or(fields["acl"], fields[aclHeader])
	if err := f.rules.apply(ctx, options); err != nil {
		return err
	}
	var head bytes.Buffer
	w := multipart.NewWriter(&head)
	for name, value := range fields {
		if err := w.WriteField(name, value); err != nil {
			return err
		}
	}
	if _, err := w.CreateFormField("file"); err != nil {
		return err
	}
	tail := "\r\n--" + w.Boundary() + "--\r\n"
	ctx.Request().SetBodyStream(io.MultiReader(&head, file, strings.NewReader(tail)), head.Len()+int(file.size)+len(tail))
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

// expandFields returns a form's fields with their names in lower case, and with the name of its file filled in.
func expandFields(fields map[string][]string, fileName string) (map[string]string, error) {
	expanded := map[string]string{}
	usable := fileName != "" && utf8.ValidString(fileName) && !strings.ContainsFunc(fileName, unicode.IsControl)
	keys, growth := 0, 0
	for name, values := range fields {
		name = strings.ToLower(name)
		if name == "key" {
			keys += len(values)
		}
		for _, value := range values {
			if !usable && strings.Contains(value, fileNameVariable) {
				return nil, badForm("it uses " + fileNameVariable + ", and the file has no valid name. Send a name in UTF-8")
			}
			growth += strings.Count(value, fileNameVariable) * len(fileName)
			if growth > expansionMax {
				return nil, badForm("the name of the file makes its fields too long. Choose a shorter name")
			}
			if !strings.HasPrefix(name, "x-amz-meta-") { // of other repeated fields, the last one counts
				delete(expanded, name)
			}
			addValue(expanded, name, strings.ReplaceAll(value, fileNameVariable, fileName))
		}
	}
	if keys > 1 {
		return nil, badForm("it has more than one key. Send the field once")
	}
	return expanded, nil
}

func badForm(why string) error {
	return invalid("The bucket cannot store this form, because " + why + ".")
}
