package commands

import (
	"testing"

	"slipway/api"
)

func TestOnlyWhoMustBackUpTheRackIsAdvisedTo(t *testing.T) {
	for name, c := range map[string]struct {
		recovery *api.Recovery
		err      error
		want     bool
	}{
		"a bucket with a recovery key": {recovery: &api.Recovery{Key: "ab12"}},
		"a bucket without a key":       {recovery: &api.Recovery{}, want: true},
		"no bucket":                    {err: api.Errorf(api.CodeNotFound, "no bucket"), want: true},
		"no answer":                    {err: api.Errorf(api.CodeUnavailable, "no leader"), want: true},
		"a deployer":                   {err: api.Errorf(api.CodeDenied, "only for admins")},
	} {
		if got := needsManualBackup(api.BackupStore{Recovery: c.recovery}, c.err); got != c.want {
			t.Errorf("%s: advised is %t, want %t", name, got, c.want)
		}
	}
}
