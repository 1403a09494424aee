package alerts

import (
	"log/slog"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/need"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
	"slipway/server/steps/alerts"
)

// mailRack has one channel, which leads to a Postfix. Its clock moves only in pass.
type mailRack struct {
	*postfix
	Secrets
	store *statetest.Rack
	post  *postman
	now   time.Time
	to    string
}

var mailKey = api.ChannelKey{Name: "mail"}

func newMailRack(t *testing.T, mailboxes ...string) *mailRack {
	r := &mailRack{postfix: startPostfix(t), store: statetest.New(t), now: time.Now()}
	r.post = &postman{rounds: map[api.ChannelKey]*round{}, Runner: &Runner{Config{
		Store: r.store, Secrets: r, Log: slog.New(slog.NewTextHandler(t.Output(), nil)),
		Now: func() time.Time { return r.now }, Console: func(*state.View) string { return "" },
	}}}
	r.addChannel(mailboxes...)
	return r
}

func (r *mailRack) Channel(*state.Channel) (api.ChannelTarget, error) {
	return api.ChannelTarget{URL: "smtp://" + r.addr + "?tls=none&from=rack@example.com&to=" + r.to}, nil
}

func (r *mailRack) addChannel(mailboxes ...string) {
	r.to = strings.Join(mailboxes, "@example.com,") + "@example.com"
	channel := api.Channel{ChannelKey: mailKey, Kind: api.ChannelMail, Trusted: true}
	r.store.Must(state.PutChannel{Channel: state.Channel{Channel: channel, Sealed: []byte("sealed")}})
}

func (r *mailRack) channel() *state.Channel {
	c, _ := r.store.View().Channel(mailKey)
	return c
}

// tell puts messages into the outbox, and lets the rack look at it once.
func (r *mailRack) tell(subjects ...string) {
	for _, s := range subjects {
		m := api.Message{ID: s, Incident: s, Type: api.MessageTrouble, Rack: "test", Summary: s, At: r.now}
		r.store.Must(state.TellChannel{Channel: mailKey, Turn: r.channel().Turn, Messages: []api.Message{m}})
	}
	r.pass(alerts.Every)
}

func (r *mailRack) pass(d time.Duration) {
	for end := r.now.Add(d); r.now.Before(end); r.now = r.now.Add(alerts.Every) {
		r.post.dispatch(r.t.Context(), true)
		r.post.busy.Wait()
	}
}

// got checks the subjects of the new mails in a mailbox, and returns their bodies.
func (r *mailRack) got(mailbox string, subjects ...string) map[string]string {
	r.t.Helper()
	bodies := r.take(mailbox)
	if got := slices.Sorted(maps.Keys(bodies)); !slices.Equal(got, subjects) {
		r.t.Errorf("%s got %q, want %q", mailbox, got, subjects)
	}
	return bodies
}

// stands checks the counts of the channel, and a part of its problem. With "", it must have none.
func (r *mailRack) stands(sent, waiting int, problem string) {
	r.t.Helper()
	c := r.channel()
	if c.Sent != sent || c.Waiting != waiting || c.Dropped != 0 || !strings.Contains(c.Problem, problem) ||
		problem == "" && c.Problem != "" {
		r.t.Errorf("the channel is %+v, want %d sent, %d waiting and the problem %q", c.Channel, sent, waiting, problem)
	}
}

const greylist = "smtpd_recipient_restrictions = check_recipient_access inline:{{new@example.com = 450 try later}}"

func TestMailReachesEveryoneItCan(t *testing.T) {
	need.Time(t)
	t.Run("an unknown recipient", mailWithUnknownRecipient)
	t.Run("greylisting", func(t *testing.T) {
		r := newMailRack(t, "ops", "new", "left")
		r.configure(greylist)
		r.tell("a")
		r.pass(time.Minute)
		if body := r.got("ops", "a")["a"]; !strings.Contains(body, "temporarily refused this message for new@example.com") {
			t.Errorf("the mail says %q", body)
		}
		r.stands(0, 1, "new@example.com (450")
		r.configure("")
		r.pass(retryMax)
		r.got("new", "a")
		r.got("ops")
		r.stands(1, 0, "refused 1 of 3 recipients: left@example.com (550")
	})
	t.Run("a temporary refusal that never ends", func(t *testing.T) {
		r := newMailRack(t, "new", "ops")
		r.configure(greylist)
		r.tell("a")
		r.pass(10 * time.Minute)
		r.tell("b", "c")
		r.got("ops", "a", "b", "c")
		r.stands(2, 1, "new@example.com (450")
		r.pass(time.Hour)
		r.got("ops")
		r.stands(3, 0, "new@example.com (450")
	})
	t.Run("one recipient for each mail", func(t *testing.T) {
		r := newMailRack(t, "ops", "dev", "new")
		r.configure("smtpd_recipient_limit = 1")
		r.tell("a", "b")
		for _, mailbox := range []string{"ops", "dev", "new"} {
			r.got(mailbox, "a", "b")
		}
		r.stands(2, 0, "")
	})
	t.Run("nobody is accepted", func(t *testing.T) {
		r := newMailRack(t, "left", "gone")
		r.tell("a")
		r.pass(time.Hour)
		r.stands(0, 1, "refused 2 of 2 recipients")
		r.addChannel("ops")
		r.pass(alerts.Every)
		r.got("ops", "a")
		r.stands(1, 0, "")
	})
	t.Run("refused content reaches nobody", func(t *testing.T) {
		r := newMailRack(t, "ops", "left")
		r.configure("smtpd_end_of_data_restrictions = reject")
		r.tell("a")
		r.stands(0, 1, "554")
		if objections := r.post.rounds[mailKey].objections; objections != 1 {
			t.Errorf("%d objections", objections)
		}
		r.configure("")
		r.pass(time.Minute)
		r.got("ops", "a")
	})
}

func mailWithUnknownRecipient(t *testing.T) {
	const named, test = "refused 1 of 3 recipients: left@example.com (550 5.1.1", "test message for channel mail"
	r := newMailRack(t, "ops", "left", "dev")
	if err := r.post.Test(t.Context(), r.channel(), "ann"); err == nil || !strings.Contains(err.Error(), named) {
		t.Errorf("the test returned %v", err)
	}
	r.stands(0, 0, named)
	since := r.channel().Failing
	r.pass(time.Minute)
	r.tell("a", "b")
	r.stands(2, 0, named)
	r.pass(time.Hour)
	for _, mailbox := range []string{"ops", "dev"} {
		for _, body := range r.got(mailbox, "a", "b", test) {
			if !strings.Contains(body, "The mail server refused this message for left@example.com (550).") {
				t.Errorf("the mail says %q", body)
			}
		}
	}
	if now := r.channel().Failing; !now.Equal(since) {
		t.Errorf("the problem began again at %s, so its trouble would come and go", now)
	}
	r.addChannel("ops", "dev")
	r.tell("c")
	if body := r.got("ops", "c")["c"]; strings.Contains(body, "refused") {
		t.Errorf("the mail says %q", body)
	}
	r.stands(3, 0, "")
}
