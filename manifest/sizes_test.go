package manifest

import (
	"maps"
	"testing"

	"slipway/api"
)

// TestDefaultSizes: a size is a default only if nobody wrote it, whatever its number is.
func TestDefaultSizes(t *testing.T) {
	m, err := Load(`
resources:
  plain: {type: postgres}
  sized: {type: postgres, options: {mem: 256}}
  compose: {type: postgres, options: {cpu: 50, mem: 256, limit: 1048576}}
  cache: {type: redis, options: {cpu: 50, mem: 256, limit: 1048576}}
services:
  bare: {image: a}
  counted: {image: a, scale: 3}
  cpu: {image: a, scale: {cpu: 250}}
  memory: {image: a, scale: {memory: 512}}
  limits: {image: a, scale: {limit: {cpu: 500, memory: 512}}}
  small: {image: a, scale: {cpu: 50, memory: 128}}
  converted: {image: a, scale: {cpu: 50, memory: 128, limit: {memory: 1048576}}}
  reserved: {image: a, scale: {cpu: 50, memory: 200, limit: {memory: 1048576}}}
`, Options{})
	if err != nil {
		t.Fatal(err)
	}
	want := map[api.ServiceName]api.Defaults{
		"resource-plain": "both", "resource-sized": "cpu", "resource-compose": "both", "resource-cache": "cpu",
		"bare": "both", "counted": "both", "cpu": "memory", "memory": "cpu", "limits": "none", "small": "none",
		"converted": "both", "reserved": "cpu",
	}
	if got := m.Defaults(); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
