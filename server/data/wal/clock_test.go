package wal

import (
	"fmt"
	"testing"
	"time"
)

func daily(t time.Time) time.Time { return t.Add(day) }

// TestABaseBackupFromTheFuture: another one is due at once, but only one if the database's clock stays ahead.
func TestABaseBackupFromTheFuture(t *testing.T) {
	l := archived()
	l.now = 9000
	l.base(proved)
	for made, want := range map[time.Time]time.Time{{}: {}, hour(9001): {}, hour(4): hour(4).Add(baseAgeMax)} {
		in := l.situation()
		in.made, in.now = made, hour(5)
		if due := l.catalog().baseDue(in); !due.Equal(want) {
			t.Errorf("made at %s: the next is due at %s, want %s", made, due, want)
		}
	}
}

func TestAHistoryFromTheFutureExpires(t *testing.T) {
	for days, histories := range map[int]int{6: 2, 8: 1} {
		l := archived().days(1, proved)
		l.now = 9000
		l.days(1, proved)
		l.now = 50
		l.begin().days(days, proved)
		c := l.prune(7, hour(l.now)).catalog()
		if len(c) != histories {
			t.Errorf("after %d days there are %d histories, with %s", days, len(c), hours(c.windows()))
		}
		if p, err := c.latest(time.Time{}, time.Time{}); err != nil || !p.At.Equal(hour(l.now)) || p.Short != "" {
			t.Errorf("after %d days the latest point is %+v: %v", days, p, err)
		}
	}
}

func TestAClockThatIsBehindExpiresNothing(t *testing.T) {
	l := archived().days(3, proved)
	l.history = fmt.Sprintf(historyName, hour(2).UnixMilli(), "7")
	l.now = -9000
	l.base(proved)
	for _, now := range []int{-8999, 74} { // the leader's clock is wrong too, or right
		if c := l.prune(7, hour(now)).catalog(); len(c[0].bases) != 3 {
			t.Errorf("at hour %d, %s are left", now, hours(c.windows()))
		}
	}
}
