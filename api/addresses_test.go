package api

import "testing"

func TestAddressesOfANode(t *testing.T) {
	for subnet, want := range map[string]int{"10.192.7.0/24": 250, "": 4090, "10.0.0.0/29": 2, "10.0.0.0/31": 0, "none": 4090} {
		if got := (&Node{Subnet: subnet}).Addresses(); got != want {
			t.Errorf("subnet %q has %d addresses for processes, want %d", subnet, got, want)
		}
	}
	used := Usage{}.With(&Process{Kind: KindService}).With(&Process{Kind: KindBuild}).With(&Process{Kind: KindTimer})
	if used.Addresses != 2 || used.Same(Usage{}) || used.Without(&Process{Kind: KindRun}).Addresses != 1 {
		t.Errorf("a copy, a build and a timer hold %+v", used)
	}
}
