package channels

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"html"
	"mime"
	"net/http"
	"strconv"
	"strings"
	"time"

	"slipway/api"
)

// Limits of the parts of a message, in bytes. Discord takes 2,000 characters in all; Slack and Mattermost 4,000;
// Telegram and ntfy 4,096.
const (
	headlineMax = 200
	discordMax  = 900
	detailsMax  = 2800
)

// request returns the headers and the body with which a receiver gets a message.
func (r *Receiver) request(m *api.Message, now time.Time) (http.Header, []byte, error) {
	header := http.Header{"Content-Type": {"application/json"}}
	var doc any
	switch r.Kind {
	case api.ChannelNtfy:
		return ntfy(m), []byte(plainText(m, detailsMax)), nil
	case api.ChannelSlack:
		doc = slack(m)
	case api.ChannelMattermost:
		doc = map[string]string{"text": markdown(m, detailsMax)}
	case api.ChannelDiscord:
		doc = discord(m)
	case api.ChannelTeams:
		doc = teams(m)
	case api.ChannelTelegram:
		doc = telegram(m, r.address, r.topic)
	case api.ChannelPagerDuty:
		doc = pagerDuty(m, r.address)
	default:
		doc = m
	}
	body, err := json.Marshal(doc)
	if r.Kind == api.ChannelWebhook {
		sign(header, r.key, m.ID, now, body)
	}
	return header, body, err
}

// object is a part of a document in the format of somebody else.
type object = map[string]any

// sign adds the headers of Standard Webhooks.
func sign(header http.Header, key []byte, id string, now time.Time, body []byte) {
	mac := hmac.New(sha256.New, key)
	fmt.Fprintf(mac, "%s.%d.%s", id, now.Unix(), body)
	header.Set("Webhook-Id", id)
	header.Set("Webhook-Timestamp", strconv.FormatInt(now.Unix(), 10))
	header.Set("Webhook-Signature", "v1,"+base64.StdEncoding.EncodeToString(mac.Sum(nil)))
}

// slack turns formatting off. Mentions and links need < and >, also then.
func slack(m *api.Message) object {
	escape := strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;")
	return object{
		"text":   escape.Replace(cut(headline(m), headlineMax) + "\n" + plainText(m, detailsMax)),
		"mrkdwn": false, "unfurl_links": false, "unfurl_media": false,
	}
}

func discord(m *api.Message) object {
	const noPreviews = 1 << 2
	return object{"content": markdown(m, discordMax), "allowed_mentions": object{"parse": []string{}}, "flags": noPreviews}
}

// teams returns an Adaptive Card. A TextBlock would read Markdown; a TextRun does not.
func teams(m *api.Message) object {
	line := func(text, weight string) object {
		return object{"type": "RichTextBlock", "inlines": []object{{"type": "TextRun", "text": text, "weight": weight}}}
	}
	body := []object{line(cut(headline(m), headlineMax), "Bolder")}
	for _, text := range details(m, detailsMax) {
		body = append(body, line(text, "Default"))
	}
	card := object{"type": "AdaptiveCard", "version": "1.2", "body": body}
	if m.Link != "" {
		card["actions"] = []object{{"type": "Action.OpenUrl", "title": "Open the console", "url": m.Link}}
	}
	return object{"type": "message", "attachments": []object{
		{"contentType": "application/vnd.microsoft.card.adaptive", "content": card},
	}}
}

// telegram puts the details into a block of code, because Telegram finds mentions and commands in all other text.
func telegram(m *api.Message, chat string, topic int64) object {
	text := "<b>" + html.EscapeString(strings.ReplaceAll(cut(headline(m), headlineMax), "@", "@"+gap)) + "</b>\n"
	if lines := details(m, detailsMax); len(lines) > 0 {
		text += "<pre>" + html.EscapeString(strings.Join(lines, "\n")) + "</pre>\n"
	}
	doc := object{"chat_id": chat, "text": text + html.EscapeString(m.Link), "parse_mode": "HTML",
		"link_preview_options": object{"is_disabled": true}}
	if topic != 0 {
		doc["message_thread_id"] = topic
	}
	return doc
}

// ntfy returns the headers. The body is plain text.
func ntfy(m *api.Message) http.Header {
	h := http.Header{"Content-Type": {"text/plain; charset=utf-8"}}
	h.Set("Title", mime.BEncoding.Encode("utf-8", strings.ReplaceAll(cut(headline(m), headlineMax), "=?", "="+gap+"?")))
	if m.Link != "" {
		h.Set("Click", m.Link)
	}
	switch {
	case m.Type == api.MessageOver:
		h.Set("Tags", "white_check_mark")
	case m.Urgent:
		h.Set("Tags", "rotating_light")
		h.Set("Priority", "high")
	}
	return h
}

// pagerDuty returns an event of its API v2. All messages of an incident are about one alert there.
func pagerDuty(m *api.Message, key string) object {
	event := object{"routing_key": key, "dedup_key": "slipway-" + m.Incident, "event_action": "resolve"}
	if m.Type == api.MessageOver {
		return event
	}
	severity := "warning"
	if m.Urgent {
		severity = "critical"
	}
	event["event_action"], event["client"] = "trigger", "Slipway"
	event["payload"] = object{
		"summary": cut(headline(m), headlineMax), "source": m.Rack, "severity": severity, "timestamp": m.At,
		"custom_details": object{"details": details(m, detailsMax)},
	}
	if m.Link != "" {
		event["client_url"] = m.Link
	}
	return event
}
