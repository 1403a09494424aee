package raftstore

import "testing"

// TestReadsShareAConfirmation: reads that wait share one confirmation, which began after all of them.
func TestReadsShareAConfirmation(t *testing.T) {
	var c confirmations
	begun, end := make(chan struct{}), make(chan struct{})
	confirm := func() error {
		begun <- struct{}{}
		<-end
		return nil
	}
	first := c.join(confirm)
	<-begun
	second, third := c.join(confirm), c.join(confirm)
	if second == first {
		t.Error("a read got a confirmation that began before it")
	}
	if second != third {
		t.Error("two reads that wait need two confirmations")
	}
	end <- struct{}{}
	<-first.done
	<-begun
	end <- struct{}{}
	<-third.done
}
