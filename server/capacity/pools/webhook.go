package pools

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"

	"slipway/api"
)

// answerMax limits the answer of a webhook, in bytes.
const answerMax = 1 << 20

// Hook is an address of the operator. It gets the same as a Program, as JSON.
type Hook struct {
	URL    string
	Secret string       // sent as the bearer token, if there is one
	Client *http.Client // nil means NewClient
}

// question is what a webhook gets.
type question struct {
	Action  string       `json:"action"` // add, remove, list
	Pool    api.PoolName `json:"pool"`
	Machine api.NodeID   `json:"machine,omitempty"`
	Token   string       `json:"join_token,omitempty"`
	Servers []string     `json:"servers,omitempty"`
}

// NewClient returns a client that follows no redirects: the join token is for one address only.
func NewClient() *http.Client {
	return &http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
}

// Add implements Provider.
func (h Hook) Add(ctx context.Context, m Machine) error {
	_, err := h.ask(ctx, question{Action: "add", Pool: m.Pool, Machine: m.ID, Token: m.Token, Servers: m.Servers})
	return err
}

// Remove implements Provider.
func (h Hook) Remove(ctx context.Context, m Machine) error {
	_, err := h.ask(ctx, question{Action: "remove", Pool: m.Pool, Machine: m.ID})
	return err
}

// List implements Provider. The answer is {"machines": ["front-x3k9m2pa"]}.
func (h Hook) List(ctx context.Context, pool api.PoolName) ([]api.NodeID, error) {
	b, err := h.ask(ctx, question{Action: "list", Pool: pool})
	if err != nil {
		return nil, err
	}
	var answer struct {
		Machines *[]string `json:"machines"`
	}
	if err := json.Unmarshal(b, &answer); err != nil || answer.Machines == nil {
		return nil, api.Errorf(api.CodeInvalid, `%s does not answer with {"machines": [...]}`, h.URL)
	}
	return ids(*answer.Machines)
}

func (h Hook) ask(ctx context.Context, q question) ([]byte, error) {
	doc, err := json.Marshal(q)
	if err != nil {
		return nil, err
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, h.URL, bytes.NewReader(doc))
	if err != nil {
		return nil, err
	}
	r.Header.Set("Content-Type", "application/json")
	if h.Secret != "" {
		r.Header.Set("Authorization", "Bearer "+h.Secret)
	}
	client := h.Client
	if client == nil {
		client = NewClient()
	}
	resp, err := client.Do(r)
	if err != nil {
		return nil, err // it names the URL
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(io.LimitReader(resp.Body, answerMax))
	if err != nil {
		return nil, fmt.Errorf("%s: read the answer: %w", h.URL, err)
	}
	if resp.StatusCode/100 != 2 {
		return nil, fmt.Errorf("%s answers %s to %s: %.200s", h.URL, resp.Status, q.Action, strings.TrimSpace(string(b)))
	}
	return b, nil
}
