package grammar

import (
	"strings"
	"sync"

	"slipway/manifest/values"
)

// The tables of this file and keys_service.go are the grammar of the manifest. An attribute without a mark exists in
// both Convox dialects and has an effect.

// The largest accepted values, so that no sum of them overflows.
const (
	dayMax    = 86_400 // seconds
	countMax  = values.CountMax
	memoryMax = values.MemoryMax
	cpuMax    = 1024 * 1024 // 1024 cores
	gpuMax    = 64          // per copy
	deviceMax = 64          // of one kind, per copy
)

// GeneratedMax is the greatest length of a generated variable.
const GeneratedMax = 4096

// TopLevel is the grammar of a whole manifest. Nobody may change it.
var TopLevel = sync.OnceValue(func() Rule {
	return tableOf(Keys{
		"environment": environment("environment"),
		"params":      mapOf(text()).noEffect(),
		"resources":   mapOf(resource()),
		"services":    mapOf(service()),
		"timers":      mapOf(timer()),
		"jobs":        mapOf(job()).slipwayOnly(),
		"alerts":      mapOf(alert()).slipwayOnly(),
		"volumes":     mapOf(tableOf(Keys{"config": name(), "sync": name(), "renamedFrom": name()})).slipwayOnly(),
		"updates":     flag().or(tableOf(Keys{"visit": text()})).slipwayOnly(),
		"balancers":   mapOf(balancer()).v3(),
		"labels":      mapOf(text()).v3(),
		"configs": listOf(tableOf(Keys{
			"id":       name(),
			"name":     name(),
			"value":    text().encrypted(),
			"file":     matchingReason("a path in the source", values.Below).slipwayOnly(),
			"template": flag().slipwayOnly(),
		})).v3(),
		"generate": mapOf(tableOf(Keys{
			"length": whole(8, GeneratedMax),
			"format": oneOf("letters", "hex", "base64"),
		})).slipwayOnly(),
		"appSettings": tableOf(Keys{
			"awsLogs": tableOf(Keys{
				"cwRetention":      whole(1, 3653),
				"disableRetention": flag(),
			}),
		}).v3(),
		"logs": tableOf(Keys{"days": whole(0, 3653),
			"size": matching("a size from 16Mi to 16Ti, such as 2Gi", values.LogSize)}).slipwayOnly(),
		"backups": tableOf(Keys{"schedule": name(), "restoreAfter": seconds(120, dayMax)}).slipwayOnly(),
		"budget":  budget().v3().noEffect(),
	})
})

// environment is a list of declarations. The reader, entries, checks them. Nested lists come from anchors and are
// flattened.
func environment(name string) Rule {
	entry := text().encrypted()
	entry.text = false
	some := entry.or(listOf(entry))
	some.What = `KEY, KEY=default or "*"`
	all := listOf(some).called(name)
	all.What = `a list of KEY, KEY=default or "*"`
	return all
}

func resource() Rule {
	return tableOf(Keys{
		"type":     name(),
		"options":  mapOf(name()),
		"image":    name().v3(),
		"provider": name().v3(),
		"tags":     mapOf(text()).v2().only("AWS"),

		"renamedFrom": name().slipwayOnly(),

		"aliases":  listOf(looseHost()).slipwayOnly(),
		"allow":    listOf(name()).slipwayOnly().protective(),
		"networks": listOf(name()).slipwayOnly().protective(),
		"isolated": flag().slipwayOnly().protective(),
		"login": tableOf(Keys{
			"user": text().encrypted(), "database": text().encrypted(),
			"password": text().encrypted(), "rootPassword": text().encrypted(),
		}).slipwayOnly(),
		"environment":  environment("environment").slipwayOnly(),
		"arguments":    listOf(text().encrypted()).slipwayOnly(),
		"configMounts": listOf(configMount()).slipwayOnly(),
	})
}

func timer() Rule {
	return tableOf(Keys{
		"command":       commandLine(),
		"schedule":      name(),
		"service":       name(),
		"policies":      listOf(name()).v2().only("AWS"),
		"annotations":   annotations().v3().only("Kubernetes"),
		"concurrency":   matching("one of Allow, Forbid, Replace", values.Concurrency).v3(),
		"lease":         flag().slipwayOnly(),
		"parallelCount": whole(0, 1000).v3(),
		"job":           name().slipwayOnly(),
		"parameters":    mapOf(text().encrypted()).slipwayOnly(),
		"timezone":      matching("a time zone such as Europe/Paris", values.Timezone).slipwayOnly(),
	})
}

func alert() Rule {
	return tableOf(Keys{
		"query":   text(),
		"service": name(),
		"errors":  percent(matching("a number above 0, at most 100", values.Adjustment)),
		"latency": matching("a time from 1ms to 59s, such as 500ms", values.Latency),
		"for":     seconds(0, dayMax),
		"urgent":  flag(),
		"summary": text(),
	})
}

func balancer() Rule {
	return tableOf(Keys{
		"service": name(),
		"ports": mapOf(whole(1, 65535).or(tableOf(Keys{
			"protocol": matching("TCP or UDP", values.Protocol),
			"port":     whole(1, 65535),
		}))),
		"whitelist":     addresses(),
		"annotations":   annotations().only("Kubernetes"),
		"timeout":       seconds(1, dayMax).slipwayOnly(),
		"tls":           flag().slipwayOnly(),
		"proxyProtocol": oneOf("receive", "send", "both").slipwayOnly(),
	})
}

func budget() Rule {
	return tableOf(Keys{
		"monthlyCapUsd":         matching("a number above 0", values.Positive),
		"alertThresholdPercent": whole(1, 100),
		"atCapAction":           oneOf("alert-only", "block-new-deploys", "auto-shutdown"),
		"atCapWebhookUrl":       matching("an https URL", values.Webhook).private(),
		"pricingAdjustment":     matching("a number above 0, at most 100", values.Adjustment),
		"neverAutoShutdown":     listOf(name()),
		"shutdownOrder":         oneOf("largest-cost", "newest"),
		"notifyBeforeMinutes":   whole(5, 1440),
		"shutdownGracePeriod":   matching("a duration from 0 to 1h, such as 5m", values.GracePeriod),
		"recoveryMode":          oneOf("auto-on-reset", "manual"),
	})
}

// commandLine is a string or a list of words. Convox v3 accepts only the string.
func commandLine() Rule {
	return text().or(listOf(text().encrypted())).encrypted()
}

// annotations are `key=value` or maps in a list, or a map.
func annotations() Rule {
	pair := matching("key=value", func(s string) bool { return strings.Contains(s, "=") }).private()
	return listOf(pair.or(mapOf(text()))).or(mapOf(text()))
}
