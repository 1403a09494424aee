package troubles_test

import (
	"testing"

	"slipway/api"
	"slipway/raftstore/state"
)

func TestAlertFires(t *testing.T) {
	r := running(t)
	r.deploy(func(next *api.Release) {
		next.Alerts = []api.Alert{{Name: "queue", Query: `jobs{q="a"} > 1`, Summary: "orders pile up"}}
	})
	fire := func(f state.Firing) {
		f.App, f.Since = "shop", r.Now()
		r.apply(state.SetFiring{Firing: f})
	}
	fire(state.Firing{Alert: "of-an-old-release", Series: []string{"7"}})
	r.want()
	fire(state.Firing{Alert: "queue", Problem: "too many values"})
	r.says(r.want("alert/shop/queue/query failed")[0], "is failing", "too many values")
	fire(state.Firing{Alert: "queue", Series: []string{"7"}})
	r.says(r.want("alert/shop/queue firing")[0], "orders pile up", "returned 7", `--query 'jobs{q="a"} > 1' -a shop`)
}

func TestAMachineThatIsServerAndNodeIsOneLoss(t *testing.T) {
	r := newRack(t, "node n1", "run 6s")
	servers(r, "s1", "s2", "s3")
	n, _ := r.State.View().Node("n1")
	r.in.Servers[2].Name, r.in.Servers[2].Status = n.Name, "silent"
	r.want("server/s3 away")
	r.apply(state.SetNodeStatus{Node: "n1", Status: api.NodeDown})
	r.want("node/n1 away", "server/s3 away < node/n1")
}

func TestAMailChannelNamesRefusedRecipients(t *testing.T) {
	r := running(t)
	key := api.ChannelKey{Name: "mail"}
	r.apply(state.PutChannel{Channel: state.Channel{
		Channel: api.Channel{ChannelKey: key, Kind: api.ChannelMail}, Sealed: []byte("sealed")}})
	c, _ := r.State.View().Channel(key)
	r.apply(state.NoteDelivery{Channel: key, Version: c.Version, Problem: "refused left@example.com"})
	r.do("run 2m")
	r.says(r.want("channel/mail failed")[0], "do not reach all recipients", "left@example.com", "again without it")
	r.apply(state.TellChannel{Channel: key, Turn: c.Turn, Messages: []api.Message{{ID: "m1"}}})
	r.says(r.want("channel/mail failed")[0], "cannot be delivered", "left@example.com", "keeps retrying")
}
