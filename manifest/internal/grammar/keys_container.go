package grammar

import (
	"path"
	"strconv"
	"strings"

	"slipway/api"
	"slipway/api/pattern"
	"slipway/manifest/values"
)

// workDir is a directory in a container.
func workDir() Rule {
	return matching("an absolute path such as /app", func(s string) bool {
		return path.IsAbs(s) && !values.HasControl(s) && !strings.HasPrefix(path.Clean(s)+"/", "/proc/")
	})
}

var accountName = pattern.New(`^[A-Za-z0-9_][A-Za-z0-9_.@$-]{0,63}$`)

// account is a user with an optional group, by names or numbers.
func account() Rule {
	r := matching("a user such as www-data, 1000 or 1000:1000", func(s string) bool {
		for _, part := range strings.SplitN(s, ":", 2) {
			_, err := strconv.ParseInt(part, 10, 32)
			if !accountName.MatchString(part) || err != nil && strings.Trim(part, "0123456789") == "" {
				return false
			}
		}
		return true
	})
	r.text = false
	return r
}

func signal() Rule {
	r := matching("a signal such as SIGINT", func(s string) bool {
		_, ok := api.ParseSignal(s)
		return ok
	})
	r.text = false
	return r
}

// ulimits are limits by name: one number for both, or the soft and the hard one.
func ulimits() Rule {
	limit := matching("a whole number from -1", func(s string) bool {
		n, err := strconv.ParseInt(s, 10, 64)
		return err == nil && n >= api.UlimitMost
	})
	limit.text = false
	return mapOf(limit.or(tableOf(Keys{"soft": limit, "hard": limit})))
}

// sysctls are settings of the kernel by name.
func sysctls() Rule {
	value := matching("a value of one line", func(s string) bool {
		return strings.TrimSpace(s) != "" && len(s) <= 256 && !values.HasControl(strings.ReplaceAll(s, "\t", " "))
	})
	value.text = false
	return mapOf(value)
}
