package manifest

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestLostAfterNeedsARackThatStoresIt(t *testing.T) {
	const app = "jobs: {train: {image: a, lostAfter: 2h}}"
	_, err := Load(app, Options{Format: formatLostAfter - 1})
	if !strings.Contains(fmt.Sprint(err), "lostAfter needs a newer format") {
		t.Errorf("in an older format: %v", err)
	}
	m, err := Load(app, Options{Format: formatLostAfter})
	if err != nil || m.Jobs[0].Spec.LostAfter != 2*time.Hour {
		t.Errorf("in format %d: %v", formatLostAfter, err)
	}
}
