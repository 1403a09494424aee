package manifest

import (
	"fmt"
	"sync"
	"time"

	"slipway/api"
	"slipway/manifest/tools"
)

// mongodb runs as a replica set of one, which transactions and change streams need. The address of its process changes,
// so clients must not follow what the set says of itself.
func mongodb() resourceTemplate {
	return resourceTemplate{
		image: "mongo", version: "8.0", scheme: "mongodb", port: 27017, user: "app", name: "app",
		query: "authSource=admin&directConnection=true", memory: 1024 * api.MiB, data: "/data/db", late: true,
		options: []string{"backups", "cpu", "limit", "mem", "schedule", "settings", "storage", "version"},
		env:     func(password string) map[string]string { return map[string]string{"MONGO_PASSWORD": password} },
		command: func(_ string, memory int64) []string {
			// Its shell and its tools run in the same memory.
			cache := fmt.Sprintf("--wiredTigerCacheSizeGB=%.2f", max(0.25, float64(memory-1024)/2048))
			return []string{"sh", "-c", tools.MongoDBServer(), "mongod", cache}
		},
		setting: func(command []string, name, value string) []string {
			return append(command, "--setParameter", name+"="+value)
		},
		tools: sync.OnceValue(tools.MongoDB),
	}
}

// awaitPrimary keeps a MongoDB from being healthy until it takes writes. Its port is open before that.
func awaitPrimary(s *Service) {
	s.Spec.Startup = &api.Probe{Command: true, Interval: time.Second, Timeout: 10 * time.Second, SuccessThreshold: 1,
		FailureThreshold: 3600}
	s.Moments = map[api.Moment][]string{api.MomentStartup: {"test", "-e", tools.MongoDBReady}}
}
