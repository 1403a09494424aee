package dnsrecords

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
)

// answerBytesMax limits what is read of an answer.
const answerBytesMax = 1 << 20

// errNotFound is the error for the status 404.
var errNotFound = errors.New("404 Not Found")

// web calls an API that speaks JSON.
type web struct {
	client *http.Client
	base   string
	login  http.Header
}

func bearer(token string) http.Header { return http.Header{"Authorization": {"Bearer " + token}} }

// get reads the answer for a path.
func get[T any](ctx context.Context, w web, path string) (answer T, err error) {
	body, err := w.do(ctx, http.MethodGet, path, nil)
	if err == nil {
		err = json.Unmarshal(body, &answer)
	}
	return answer, err
}

// send sends a document to a path.
func send[T any](ctx context.Context, w web, method, path string, doc T) error {
	body, err := json.Marshal(doc)
	if err == nil {
		_, err = w.do(ctx, method, path, body)
	}
	return err
}

func (w web) do(ctx context.Context, method, path string, body []byte) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, method, w.base+path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header = w.login.Clone()
	req.Header.Set("Content-Type", "application/json")
	resp, err := w.client.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(io.LimitReader(resp.Body, answerBytesMax))
	switch {
	case resp.StatusCode == http.StatusNotFound:
		return nil, fmt.Errorf("%s %s: %w", method, path, errNotFound)
	case resp.StatusCode/100 != 2:
		return nil, fmt.Errorf("%s %s: %s: %.300s", method, path, resp.Status, bytes.TrimSpace(answer))
	}
	return answer, err
}
