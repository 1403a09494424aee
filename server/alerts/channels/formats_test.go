package channels

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/google/go-cmp/cmp"

	"slipway/api"
)

var noon = time.Date(2027, 1, 31, 12, 0, 0, 0, time.UTC)

// hostile has everything that has a meaning in one of the formats.
const hostile = "@everyone <!channel> <b>&</b> **[x](https://evil.test)** ``` =?utf-8?q?=0D=0ABcc:_x?= ü"

func message() *api.Message {
	return &api.Message{
		ID: "m1", Type: api.MessageTrouble, At: noon, Incident: "i1", Rack: "prod", App: "shop", Urgent: true,
		Summary: "web " + hostile, Since: noon.Add(-time.Minute), Troubles: []string{"service/shop/web"},
		Evidence: []string{"last line: " + hostile}, Next: []string{"slipway why web -a shop"},
		Link: "https://console.example.com/console/apps/shop",
	}
}

// receiver returns one of a kind that is reached over HTTP.
func receiver(t *testing.T, kind api.ChannelKind, base string) *Receiver {
	t.Helper()
	r, err := Parse(api.ChannelTarget{URL: base + "/bot1:TOKEN?chat_id=7&routing_key=KEY", Kind: kind, Secret: secret})
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// TestFormats compares what each kind gets with testdata/formats.txt, which UPDATE=1 writes.
func TestFormats(t *testing.T) {
	var got strings.Builder
	over := message()
	over.Type, over.Summary, over.Evidence, over.Next = api.MessageOver, "web is down", nil, nil
	for _, kind := range api.ChannelKinds() {
		for _, m := range []*api.Message{message(), over} {
			if kind == api.ChannelMail || kind == api.ChannelHeartbeat {
				continue
			}
			r := receiver(t, kind, "https://x.test")
			header, body, err := r.request(m, noon)
			fmt.Fprintf(&got, "-- %s, %s: %s\n", kind, m.Type, r.url)
			if err != nil || header.Write(&got) != nil {
				t.Fatal(err)
			}
			fmt.Fprintf(&got, "%s\n\n", body)
		}
	}
	text := strings.NewReplacer("\r", "", gap, "{gap}", `\u003c`, "<", `\u003e`, ">", `\u0026`, "&").Replace(got.String())
	const file = "testdata/formats.txt"
	if os.Getenv("UPDATE") != "" {
		if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if want, err := os.ReadFile(file); err != nil || text != string(want) {
		t.Errorf("%v (-want +got):\n%s", err, cmp.Diff(string(want), text))
	}
}

// chatText returns the text that a chat gets.
func chatText(t *testing.T, kind api.ChannelKind, m *api.Message) string {
	t.Helper()
	_, body, err := receiver(t, kind, "https://x.test").request(m, noon)
	var doc struct{ Text, Content string }
	if err != nil || json.Unmarshal(body, &doc) != nil {
		t.Fatalf("%v: %s", err, body)
	}
	return doc.Text + doc.Content
}

func TestTextStaysText(t *testing.T) {
	for _, kind := range []api.ChannelKind{api.ChannelMattermost, api.ChannelDiscord} {
		parts := strings.Split(chatText(t, kind, message()), "```")
		if len(parts) != 3 || strings.Contains(parts[0], "@everyone") || strings.Contains(parts[0], "[x]") ||
			!strings.Contains(parts[1], "last line: @everyone") {
			t.Errorf("%s: %q", kind, parts)
		}
	}
	if text := chatText(t, api.ChannelSlack, message()); strings.ContainsAny(text, "<>") {
		t.Errorf("slack: %s", text)
	}
	if text := chatText(t, api.ChannelTelegram, message()); strings.Count(text, "<") != len([]string{"b", "/b", "pre", "/pre"}) {
		t.Errorf("telegram: %s", text)
	}
}

func TestALongMessageKeepsItsCommandAndItsLink(t *testing.T) {
	m := message()
	m.Summary = strings.Repeat("@", 1000)
	for range 30 {
		m.Evidence = append(m.Evidence, strings.Repeat("`ü", 200))
	}
	for kind, limit := range map[api.ChannelKind]int{
		api.ChannelDiscord: 2000, api.ChannelSlack: 4000, api.ChannelMattermost: 4000, api.ChannelTelegram: 4096,
	} {
		text := chatText(t, kind, m)
		if n := utf8.RuneCountInString(text); n > limit || !strings.Contains(text, m.Next[0]) ||
			!strings.HasSuffix(text, m.Link) || strings.ContainsRune(text, utf8.RuneError) {
			t.Errorf("%s gets %d characters: %s", kind, n, text)
		}
	}
}

// TestSignature has the figures of the example that the libraries of Standard Webhooks test with.
func TestSignature(t *testing.T) {
	header := http.Header{}
	sign(header, receiver(t, api.ChannelWebhook, "https://x.test").key, "msg_p5jXN8AQM9LWM0D4loKWxJek",
		time.Unix(1614265330, 0), []byte(`{"test": 2432232314}`))
	if got := header.Get("Webhook-Signature"); got != "v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE=" {
		t.Error(got)
	}
}
