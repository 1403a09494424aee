package certificates

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"slipway/e2e/awsfake"
)

// TestRoute53WithARole: calls are signed with the keys of the machine.
func TestRoute53WithARole(t *testing.T) {
	awsfake.New(time.Now).GiveRole(t)
	sessions := make(chan string, 1)
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		sessions <- r.Header.Get("X-Amz-Security-Token")
		w.WriteHeader(http.StatusForbidden)
	}))
	defer s.Close()
	t.Setenv("AWS_ENDPOINT_URL", s.URL)
	t.Setenv("LEGO_DISABLE_CNAME_SUPPORT", "true") // nobody asks a name server
	variables := map[string]string{"AWS_ACCESS_KEY_ID": "role", "AWS_HOSTED_ZONE_ID": "Z1"}
	kind, err := checkProvider("route53", variables)
	if err != nil {
		t.Fatal(err)
	}
	provider, err := kind.open(variables)
	if err != nil {
		t.Fatal(err)
	}
	if err := provider.Present("example.test", "token", "key"); len(sessions) != 1 || <-sessions != awsfake.SessionToken {
		t.Errorf("no call with the session of the role: %v", err)
	}
}
