package http1

import (
	"bufio"
	"cmp"
	"net/http"
	"strconv"
	"strings"
	"time"

	"slipway/agent/router/sockets"
)

// wholeMax is how much of a body is kept back to find out its length, if the handler does not say it.
const wholeMax = 2 << 10

// ResponseWriter is the http.ResponseWriter for one response after another. It does what that of net/http does.
type ResponseWriter struct {
	conn   *conn
	w      *bufio.Writer
	header http.Header
	status int  // 0 before the head
	open   bool // the end of the head was not written yet
	head   bool // the request is a HEAD, so the body is not sent
	last   bool // the connection ends after this response
	typed  bool // the kind of the body is known, or must not be guessed
	dated  bool
	body   writerFraming
	left   int64   // how much of a sized body is to come; how much of an undecided one there was for a HEAD
	kept   *[]byte // of an undecided body
}

// writerFraming is how the client knows where a body ends.
type writerFraming byte

const (
	undecided writerFraming = iota
	none                    // there is no body
	sized                   // by its length
	chunked
)

// begin prepares for the response to a request.
func (w *ResponseWriter) begin(r *http.Request) {
	*w = ResponseWriter{conn: w.conn, w: w.w, header: w.header, head: r.Method == http.MethodHead, last: r.Close}
}

// Header implements http.ResponseWriter.
func (w *ResponseWriter) Header() http.Header { return w.header }

// WriteHeader implements http.ResponseWriter.
func (w *ResponseWriter) WriteHeader(status int) {
	if w.status != 0 {
		return
	}
	w.start(status)
	for name, values := range w.header {
		for _, v := range values {
			w.add(field{Name: name, Value: v})
		}
	}
	if _, ok := w.header["Content-Type"]; ok { // nil if the response must have none
		w.typed = true
	}
	w.complete()
}

// Forward is like WriteHeader, for the head of a response of a process. What the process does not say about its body is
// not guessed.
func (w *ResponseWriter) Forward(h Response) {
	w.start(h.Status)
	w.typed = true
	for _, f := range h.Fields {
		w.add(f)
	}
	w.complete()
}

// start writes the status line.
func (w *ResponseWriter) start(status int) {
	w.status = status
	if status == http.StatusNoContent || status == http.StatusNotModified {
		w.body = none
	}
	w.open = true
	w.text("HTTP/1.1 ")
	w.text(strconv.Itoa(status))
	w.text(" ")
	w.text(http.StatusText(status))
	w.text("\r\n")
}

// add writes a line of the header, unless it says how the connection is used, which is decided here.
func (w *ResponseWriter) add(f field) {
	name, value := f.Name, f.Value
	switch name {
	case "Connection":
		w.last = w.last || value == "close"
		return
	case "Transfer-Encoding", "Upgrade":
		return
	case "Content-Length":
		n, err := strconv.ParseUint(value, 10, 63)
		if w.body != undecided || w.status < 200 || err != nil {
			return
		}
		w.body, w.left = sized, int64(n)
	case "Content-Type":
		if w.status == http.StatusNotModified {
			return
		}
	case "Content-Encoding":
		w.typed = true
	case "Date":
		w.dated = true
	}
	if !strings.HasPrefix(name, http.TrailerPrefix) {
		w.field(cmp.Or(f.Written, name), value)
	}
}

// complete writes the lines that every head has. The end of the head waits for the body, which may add to it.
func (w *ResponseWriter) complete() {
	if w.status < 200 {
		w.status, w.typed, w.dated = 0, false, false
		w.endHead()
		_ = w.w.Flush() // the buffer keeps the error for the next write
		return
	}
	if !w.dated {
		w.field("Date", time.Now().UTC().Format(http.TimeFormat))
	}
	if w.last = w.last || w.conn.server.closing.Load(); w.last {
		w.text("Connection: close\r\n")
	}
}

func (w *ResponseWriter) field(name, value string) {
	if strings.IndexByte(value, '\n') >= 0 || strings.IndexByte(value, '\r') >= 0 {
		value = strings.NewReplacer("\n", " ", "\r", " ").Replace(value)
	}
	w.text(name)
	w.text(": ")
	w.text(value)
	w.text("\r\n")
}

// text writes to the buffer, which keeps an error for the next write.
func (w *ResponseWriter) text(s string) { _, _ = w.w.WriteString(s) }

// Write implements http.ResponseWriter.
func (w *ResponseWriter) Write(p []byte) (int, error) {
	if w.status == 0 {
		w.WriteHeader(http.StatusOK)
	}
	if len(p) == 0 {
		return 0, nil
	}
	switch {
	case w.body == none:
		return 0, http.ErrBodyNotAllowed
	case w.body == sized && int64(len(p)) > w.left:
		w.last = true
		return 0, http.ErrContentLength
	}
	if w.open && !w.typed {
		w.typed = true
		w.field("Content-Type", http.DetectContentType(p))
	}
	switch {
	case w.head:
		if w.body == undecided {
			w.left += int64(len(p))
		}
		return len(p), nil
	case w.body == sized:
		w.left -= int64(len(p))
		w.endHead()
		return w.w.Write(p)
	case w.body == undecided && w.keep(p):
		return len(p), nil
	}
	w.chunk(nil)
	return w.chunk(p)
}

// keep keeps a part of a body whose length may still be found out. It returns false if the body becomes too long.
func (w *ResponseWriter) keep(p []byte) bool {
	if w.kept == nil {
		w.kept = sockets.GetBuffer()
	}
	if len(*w.kept)+len(p) > wholeMax {
		return false
	}
	*w.kept = append(*w.kept, p...)
	return true
}

// chunk writes a part of a chunked body. The first call ends the head, and sends what was kept.
func (w *ResponseWriter) chunk(p []byte) (int, error) {
	if w.body == undecided {
		w.body = chunked
		w.text("Transfer-Encoding: chunked\r\n")
		w.endHead()
		if w.kept != nil {
			_, _ = w.chunk(*w.kept)
			w.forget()
		}
	}
	if len(p) == 0 { // an empty chunk would be the end
		return 0, nil
	}
	w.text(strconv.FormatInt(int64(len(p)), 16))
	w.text("\r\n")
	n, err := w.w.Write(p)
	w.text("\r\n")
	return n, err
}

func (w *ResponseWriter) forget() {
	if w.kept != nil {
		*w.kept = (*w.kept)[:0]
		sockets.PutBuffer(w.kept)
		w.kept = nil
	}
}

func (w *ResponseWriter) endHead() {
	if w.open {
		w.open = false
		w.text("\r\n")
	}
}

// FlushError implements the method for http.ResponseController.
func (w *ResponseWriter) FlushError() error {
	if w.status == 0 {
		w.WriteHeader(http.StatusOK)
	}
	if w.body == undecided && !w.head {
		_, _ = w.chunk(nil)
	}
	w.endHead()
	return w.w.Flush()
}

// Flush implements http.Flusher.
func (w *ResponseWriter) Flush() { _ = w.FlushError() }

// SetReadDeadline implements the method for http.ResponseController. The body of a request is complete already.
func (w *ResponseWriter) SetReadDeadline(time.Time) error { return nil }

// SetWriteDeadline implements the method for http.ResponseController.
func (w *ResponseWriter) SetWriteDeadline(t time.Time) error { return w.conn.SetWriteDeadline(t) }

// end completes the response. It reports whether another one may follow.
func (w *ResponseWriter) end() bool {
	if w.status == 0 {
		w.WriteHeader(http.StatusOK)
	}
	switch {
	case w.body == undecided && w.open:
		if w.kept != nil {
			w.left = int64(len(*w.kept))
		}
		if w.left > 0 && w.left <= wholeMax || !w.head {
			w.field("Content-Length", strconv.FormatInt(w.left, 10))
		}
		w.endHead()
		if w.kept != nil {
			_, _ = w.w.Write(*w.kept)
			w.forget()
		}
	case w.body == sized && !w.head && w.left > 0: // the client still waits for the rest
		w.last = true
	case w.body == chunked:
		w.text("0\r\n")
		for name, values := range w.header {
			if name, ok := strings.CutPrefix(name, http.TrailerPrefix); ok {
				for _, v := range values {
					w.field(name, v)
				}
			}
		}
		w.text("\r\n")
	}
	w.endHead()
	clear(w.header)
	return w.w.Flush() == nil && !w.last
}

// abort sends what there is of a response that cannot be completed.
func (w *ResponseWriter) abort() {
	if w.w != nil && !w.open {
		_ = w.w.Flush()
	}
}
