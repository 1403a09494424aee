package main

import (
	"strings"
	"testing"

	"slipway/api"
)

func TestAFlagGivenTwice(t *testing.T) {
	var said strings.Builder
	err := checkFlags(rootCommand(), strings.Fields("setup --domain a.test --domain b.test"), &said)
	if api.CodeOf(err) != api.CodeInvalid || !strings.Contains(err.Error(), "--domain is given more than once") {
		t.Errorf("setup: %v", err)
	}
	// A machine whose file overrides a flag of its unit must still start after an upgrade.
	err = checkFlags(rootCommand(), strings.Fields("agent --dir /var/lib/slipway --join a --join b --dir /data"), &said)
	if err != nil || said.String() != "slipwayd: warning: --dir is given more than once; the last value is used\n" {
		t.Errorf("agent: %v, %q", err, &said)
	}
}
