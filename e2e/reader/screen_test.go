package reader

import "testing"

// TestShows: the comparison with a page forgives IDs and times, and nothing else.
func TestShows(t *testing.T) {
	const out = "Promoting RABCDEFGHIJ... OK\nweb   v2 is live (0.4 s)\n3 visits\n"
	for shown, want := range map[string]bool{
		"Promoting RKLMNOPQRST... OK\nweb v2 is live (12.0 s)\n3 visits": true,
		"...\nweb v2 ...\n...":           true,
		"...\n4 visits":                  false,
		"...\nweb v3 ...\n...":           false,
		"...\nweb v2 is live (0.4 s)":    false,
		"...\n3 visits\nPromoting ...\n": false,
		"":                               false,
	} {
		if shows(shown, out) != want {
			t.Errorf("shows(%q) is %t", shown, !want)
		}
	}
}
