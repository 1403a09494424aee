package grammar

import "slipway/manifest/values"

// The last copy can stop after at least IdleMin and at most IdleMax seconds without use.
const IdleMin, IdleMax = 30, dayMax

// What happens anyway, or what to write instead of settings for the autoscalers of Kubernetes and AWS.
const (
	// SlowDown says when copies come and go.
	SlowDown = "the rack adds copies at once, and removes them if fewer were enough for 5 minutes"
	// EachCopy says how to write the target of an external metric.
	EachCopy = "write averageValue, with what each copy should have"

	measured = "the rack measures the load itself, every 10 seconds"
	ownOnly  = "the rack asks its own metrics, which have those of your app if it has metrics: {port, path}"
	blind    = "the rack removes no copy while the load is not known"
	ofGPU    = "the rack does not measure GPUs; write scale.targets.queries with a metric of your app"
	asked    = "slipway apps recommend says what a copy needs; write it as scale.cpu and scale.memory"
)

// scaleKeys define how many copies run and what each requests.
func scaleKeys() Keys {
	count := whole(0, countMax)
	cpu, memory := thousandths(0, cpuMax), megabytes(0, memoryMax) // 0 means not set
	return Keys{
		"count":  counts().or(tableOf(Keys{"min": count, "max": count})),
		"min":    count.v3(),
		"max":    count.v3(),
		"idle":   seconds(IdleMin, IdleMax).slipwayOnly(),
		"cpu":    cpu,
		"memory": memory,
		"gpu": whole(0, gpuMax).or(tableOf(Keys{
			"count":  whole(0, gpuMax),
			"vendor": oneOf("nvidia", "amd"),
		})).v3(),
		"limit":     tableOf(Keys{"cpu": cpu, "memory": memory}).v3(),
		"cooldown":  seconds(0, dayMax).or(tableOf(Keys{"up": seconds(0, dayMax), "down": seconds(0, dayMax)})).v2(),
		"targets":   targets(),
		"autoscale": autoscale().v3(),
		"keda":      keda().v3(),
		"vpa":       vpa().v3().instead(asked),
	}
}

// targets are the loads at which copies are added or removed.
func targets() Rule {
	percent := whole(1, 100)
	return tableOf(Keys{
		"cpu":      percent,
		"memory":   percent,
		"requests": whole(1, 1_000_000_000),
		"latency":  whole(1, 3_600_000).slipwayOnly(),
		"queries": listOf(tableOf(Keys{"query": text(),
			"value": matching("a number above 0", values.Positive)})).slipwayOnly(),
		"custom": mapOf(tableOf(Keys{
			"aggregate":  name(),
			"value":      matching("a number", number),
			"dimensions": mapOf(text()),
		})).noEffect(),
		"external": listOf(tableOf(Keys{
			"name":         text(),
			"matchLabels":  mapOf(text()),
			"averageValue": matching("a number", number),
			"value": matching("a number", number).
				instead(EachCopy),
		})).v3(),
	})
}

func autoscale() Rule {
	prometheus := matching("a URL such as http://prometheus:9090", values.HTTPURL).private() // it may contain a password
	share := matching("a number above 0, at most 100", values.Adjustment)
	share.text = false
	threshold := share.or(tableOf(Keys{"threshold": share, "metricName": text().instead(measured),
		"query": text().instead(measured), "prometheusUrl": prometheus.instead(measured)}))
	return tableOf(Keys{
		"cpu":            threshold,
		"memory":         threshold,
		"gpuUtilization": threshold.instead(ofGPU),
		"queueDepth": tableOf(Keys{"threshold": matching("a number above 0", values.Positive), "metricName": text(),
			"query": text(), "prometheusUrl": prometheus.instead(ownOnly)}),
		"custom":          listOf(anything()),
		"cooldownPeriod":  seconds(0, dayMax),
		"pollingInterval": seconds(1, dayMax).instead(measured),
	})
}

// keda has the triggers of KEDA and its settings, as Convox passes them on.
func keda() Rule {
	const int32Max = 1<<31 - 1
	return tableOf(Keys{
		"triggers":              listOf(anything()),
		"cooldownPeriod":        seconds(0, int32Max),
		"initialCooldownPeriod": seconds(0, int32Max).instead(SlowDown),
		"pollingInterval":       seconds(0, int32Max).instead(measured),
		"idleReplicaCount": whole(0, int32Max).
			instead("write scale.min: 0, so that the last copy stops when nobody uses the service"),
		"advanced": anything().instead(SlowDown),
		"fallback": anything().instead(blind),
	})
}

func vpa() Rule {
	updateMode := oneOf("Off", "Initial", "Recreate")
	updateMode.text = false // Convox handles Off, which YAML 1.1 reads as false
	return tableOf(Keys{
		"updateMode": updateMode,
		"minCpu":     name(), "maxCpu": name(), "minMem": name(), "maxMem": name(),
		"cpuOnly": flag(), "memOnly": flag(), "updateRequestOnly": flag(),
	})
}
