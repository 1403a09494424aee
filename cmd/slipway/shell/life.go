package shell

import (
	"strconv"
	"time"

	"slipway/api/pattern"
)

var lifeRule = pattern.New(`^([0-9]{1,5})([mhdw])$`)

// ParseLife parses a lifetime in minutes, hours, days or weeks; "" means forever.
func ParseLife(text string) (time.Duration, error) {
	m := lifeRule.FindStringSubmatch(text)
	if text == "" || text == "never" {
		return 0, nil
	}
	if m == nil {
		return 0, Usage("%q is not a duration; write 30m, 12h, 90d or 4w", text)
	}
	n, err := strconv.Atoi(m[1])
	if err != nil || n == 0 {
		return 0, Usage("%q is not a duration; write 30m, 12h, 90d or 4w", text)
	}
	return time.Duration(n) * map[string]time.Duration{"m": time.Minute, "h": time.Hour, "d": 24 * time.Hour,
		"w": 7 * 24 * time.Hour}[m[2]], nil
}
