package grammar

import (
	"slipway/api"
	"slipway/manifest/values"
)

func job() Rule {
	parameters := listOf(text().encrypted())
	parameters.What = "a list of NAME or NAME=default"
	return tableOf(Keys{
		"service":     name(),
		"image":       matchingReason("an image reference", values.ImageRef),
		"build":       matchingReason("a path below the source", values.Below),
		"environment": environment("job environment"),
		"resources":   listOf(name()),
		"command":     commandLine(),
		"parameters":  parameters,
		"tasks":       whole(1, api.TasksMax),
		"parallel":    whole(1, api.TasksMax),
		"tries":       whole(1, api.TriesMax),
		"failOn":      listOf(whole(1, 255)),
		"maxFailed":   whole(0, api.TasksMax),
		"rerun":       flag(),
		"timeout":     seconds(1, int(api.TaskTimeoutMax.Seconds())),
		"deadline":    seconds(1, 365*dayMax),
		"drain":       seconds(1, int(api.TaskTimeoutMax.Seconds())),
		"lostAfter":   seconds(60, int(api.TaskTimeoutMax.Seconds())),
		"queue":       matching("the name of a queue", values.Label),
		"cpu":         amount(" of thousandths of a core", 1, cpuMax),
		"memory":      amount(" of MB", 4, memoryMax),
		"gpu":         whole(1, gpuMax),
		"pool":        matching("the name of a pool", values.PoolName),
	})
}
