package control

import (
	"maps"
	"testing"

	"slipway/api"
)

func TestADrainKeepsItsCredentialsOnlyAtItsHost(t *testing.T) {
	type headers = map[string]string
	key := api.DrainTarget{URL: "https://logs.test/a", Headers: headers{"X-Key": "k", "X-Team": "t"}}
	login := api.DrainTarget{URL: "https://ann:p@logs.test/a"}
	for name, c := range map[string]struct {
		stored, asked, want api.DrainTarget // want has no URL if the change is refused
	}{
		"the same again": {key, key, key},
		"another path":   {key, api.DrainTarget{URL: "https://logs.test/b"}, api.DrainTarget{URL: "https://logs.test/b", Headers: key.Headers}},
		"one header changes and one goes": {key, api.DrainTarget{URL: key.URL, Headers: headers{"x-key": "new", "X-Team": ""}},
			api.DrainTarget{URL: key.URL, Headers: headers{"x-key": "new"}}},
		"another host": {stored: key, asked: api.DrainTarget{URL: "https://other.test/a"}},
		"another port": {stored: key, asked: api.DrainTarget{URL: "https://logs.test:8443/a"}},
		"without TLS":  {stored: key, asked: api.DrainTarget{URL: "http://logs.test/a"}},
		"another host with its own header": {key, api.DrainTarget{URL: "https://other.test", Headers: headers{"A": "b"}},
			api.DrainTarget{URL: "https://other.test", Headers: headers{"A": "b"}}},
		"a login stays":           {login, api.DrainTarget{URL: "https://logs.test/b"}, api.DrainTarget{URL: "https://ann:p@logs.test/b"}},
		"a login does not travel": {login, api.DrainTarget{URL: "https://other.test"}, api.DrainTarget{URL: "https://other.test"}},
	} {
		got, err := withCredentials("logs", c.asked, c.stored)
		if (err != nil) != (c.want.URL == "") || err == nil && (got.URL != c.want.URL || !maps.Equal(got.Headers, c.want.Headers)) {
			t.Errorf("%s: got %+v, %v; want %+v", name, got, err, c.want)
		}
	}
}
