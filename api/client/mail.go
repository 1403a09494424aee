package client

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"

	"slipway/api"
)

// Mails lists the mails in a mailbox without their texts, the newest first.
func (c *Client) Mails(ctx context.Context, app api.AppName, r api.ResourceInfo) ([]api.Mail, error) {
	return readMailbox[[]api.Mail](ctx, c, app, r, "list")
}

// Mail returns a mail of a mailbox.
func (c *Client) Mail(ctx context.Context, app api.AppName, r api.ResourceInfo, number int) (api.Mail, error) {
	return readMailbox[api.Mail](ctx, c, app, r, "show", fmt.Sprint(number))
}

func readMailbox[T any](
	ctx context.Context, c *Client, app api.AppName, r api.ResourceInfo, words ...string,
) (out T, err error) {
	if r.Type != api.TypeMailbox {
		return out, api.Errorf(api.CodeInvalid, "resource %s is a %s, and no mailbox", r.Name, r.Type)
	}
	var said bytes.Buffer
	if err := c.converse(ctx, app, r, "reading", api.MailCommand(words...), Streams{Out: &said}); err != nil {
		return out, err
	}
	return out, json.Unmarshal(said.Bytes(), &out)
}
