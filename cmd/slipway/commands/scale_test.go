package commands

import (
	"testing"

	"slipway/cmd/slipway/shell"
)

func TestMemory(t *testing.T) {
	for text, want := range map[string]int64{"512": 512 << 20, "512MiB": 512 << 20, "1.5GiB": 3 << 29, "64k": 64 << 10, "1TB": 1 << 40, "2 g": 2 << 30} {
		if got, err := shell.ParseMemory(text); err != nil || int64(got) != want {
			t.Errorf("%q: %d %v, want %d", text, got, err, want)
		}
	}
	for _, text := range []string{"", "lots", "-1", "1e9", "NaN", "1EB", "99999999T", "1 GB GB", "0x10", "1,5G", "B"} {
		if got, err := shell.ParseMemory(text); err == nil {
			t.Errorf("%q is %d", text, got)
		}
	}
}
