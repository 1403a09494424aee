package manifest

import (
	"testing"
	"time"
)

func TestLostAfter(t *testing.T) {
	m, err := Load("jobs: {train: {image: a, lostAfter: 2h}}", Options{})
	if err != nil || m.Jobs[0].Spec.LostAfter != 2*time.Hour {
		t.Errorf("lostAfter has no effect: %v", err)
	}
}
