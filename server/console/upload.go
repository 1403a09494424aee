package console

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"mime"
	"mime/multipart"
	"net/http"
	"net/url"
	"path"
	"time"

	"slipway/api"
	"slipway/source/uploads"
)

// The limits of uploads. They are on the disk of the server until their build has begun.
const (
	uploadMax  = 256 * api.MiB
	uploadTime = 30 * time.Minute
)

// upload is the files of a form, in a directory of their own.
type upload struct {
	uploads.Dir
	err error // why it is not whole
}

// digest stands for the names, modes and contents of an upload, in whatever order they came. u may be nil.
func (u *upload) digest() string {
	if u == nil {
		return ""
	}
	return basis(u.Sums())
}

// receive reads a form with files. What is wrong with them is in the upload, so that the form can be shown again.
func (c *Console) receive(w http.ResponseWriter, l *call) (u *upload, err error) {
	select {
	case c.uploads <- struct{}{}:
	default:
		return nil, api.Errorf(api.CodeExhausted,
			"this server is already handling %d uploads, which is its limit; try again shortly", uploads.ConcurrentMax)
	}
	u = &upload{}
	if err := u.Create(c.cfg.Uploads); err != nil {
		return u, fmt.Errorf("create a directory for the upload: %w", err)
	}
	_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(uploadTime)) // not every writer has one
	l.r.Body = http.MaxBytesReader(w, l.r.Body, int64(uploadMax))
	parts, err := l.r.MultipartReader()
	if err != nil {
		return u, api.Errorf(api.CodeInvalid, "the form cannot be read: %w", err)
	}
	l.r.PostForm = url.Values{}
	if u.err = u.takeAll(parts, l.r.PostForm); u.err == nil {
		return u, nil
	}
	if _, large := errors.AsType[*http.MaxBytesError](u.err); large {
		u.err = fmt.Errorf("it is larger than %s; remove files that the build does not need, or run slipway deploy instead",
			uploadMax)
	}
	u.err = api.Errorf(api.CodeInvalid, "the upload failed: %w", u.err)
	return u, nil
}

// discard removes an upload, which may be nil.
func (c *Console) discard(u *upload) {
	if u == nil {
		return
	}
	if err := u.Remove(); err != nil {
		c.cfg.Log.Warn("upload not removed", "err", err)
	}
	<-c.uploads
}

// takeAll reads the parts of a form: files into the directory, and the others into fields.
func (u *upload) takeAll(parts *multipart.Reader, fields url.Values) error {
	for room := int64(bodyMax); ; {
		part, err := parts.NextPart()
		if err == io.EOF { //nolint:errorlint // a wrapped one means that the form was cut off
			return nil
		}
		if err != nil {
			return err
		}
		_, about, _ := mime.ParseMediaType(part.Header.Get("Content-Disposition")) // FileName leaves out the directories
		switch name, isFile := about["filename"]; {
		case !isFile:
			var text []byte
			text, err = io.ReadAll(io.LimitReader(part, room))
			if room -= int64(len(text) + len(part.FormName()) + 1); room < 0 {
				return fmt.Errorf("the form's text fields are larger than %s", api.Bytes(bodyMax))
			}
			fields.Add(part.FormName(), string(text))
		case name == "": // nothing was chosen
		case part.FormName() == "folder":
			err = u.AddFile(name, part)
		case u.Files > 0:
			err = errors.New("you chose both a folder and an archive; choose only one")
		default:
			err = u.Unpack(path.Base(name), bufio.NewReader(part))
		}
		if err != nil {
			return err
		}
	}
}
