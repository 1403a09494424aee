package githosts

import (
	"io"
	"net/http"
	"strings"
	"testing"
)

// TestALimitWithoutHeaders: GitHub may tell of its secondary limit only in words, with the status of any refusal.
func TestALimitWithoutHeaders(t *testing.T) {
	for message, limits := range map[string]bool{
		"You have exceeded a secondary rate limit.": true, "Resource not accessible by integration": false,
	} {
		h, body := &Host{}, strings.NewReader(`{"message": "`+message+`"}`)
		err := h.refused(&http.Response{StatusCode: http.StatusForbidden, Body: io.NopCloser(body)}, "token")
		if err == nil || h.limited.IsZero() == limits {
			t.Errorf("%s: %v; calls wait until %s", message, err, h.limited)
		}
	}
}
