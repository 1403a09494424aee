package grammar

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"

	"slipway/api"
	"slipway/manifest/internal/tree"
	"slipway/manifest/values"
)

// ServiceKeys are the keys of a service, by what they define.
func ServiceKeys() map[string]Keys {
	return map[string]Keys{
		"run": runKeys(), "network": networkKeys(), "probes": probeKeys(), "life": lifeKeys(), "place": placeKeys(),
		"storage": storageKeys(), "cluster": clusterKeys(),
	}
}

// service is the grammar of one service.
var service = sync.OnceValue(func() Rule {
	known := Keys{}
	for _, group := range ServiceKeys() {
		maps.Copy(known, group)
	}
	return tableOf(known)
})

// runKeys define what runs.
func runKeys() Keys {
	return Keys{
		"build": matchingReason("a path below the source", values.Below).or(tableOf(Keys{
			"path":         matchingReason("a path below the source", values.Below),
			"manifest":     matchingReason("a path below the build's path", values.Below),
			"args":         listOf(text()),
			"images":       mapOf(name()).slipwayOnly(),
			"secrets":      mapOf(text()).slipwayOnly(),
			"appVariables": flag().slipwayOnly(),
			"target":       matching("the name of a build stage", values.Word).slipwayOnly(),
		})).called("service build"),
		"image":      matchingReason("an image reference", values.ImageRef),
		"command":    commandLine().called("service command"),
		"entrypoint": commandLine().slipwayOnly(),
		"workdir":    workDir().slipwayOnly(),
		"user":       account().slipwayOnly(),
		"tty":        flag().slipwayOnly(),
		"ulimits":    ulimits().slipwayOnly(),
		"sysctls":    sysctls().slipwayOnly(),
		"test":       text().encrypted(), "develop": tableOf(Keys{"restart": flag()}).slipwayOnly(),
		"environment":      environment("service environment"),
		"variables":        mapOf(text().encrypted()).slipwayOnly(),
		"init":             flag(),
		"privileged":       flag(),
		"resources":        listOf(name()),
		"labels":           mapOf(text()).v3().ignoreKind(tree.List),
		"disableHostUsers": flag().v3(),
		"securityContext": tableOf(Keys{
			"runAsNonRoot": flag(),
			"runAsUser":    whole(0, 1<<31-1),
			"runAsGroup":   whole(0, 1<<31-1),
			"fsGroup": anything().instead("every user can write to a new volume of volumeOptions, " +
				"and other volumes get the owner that their directory has in the image"),
			"readOnlyRootFilesystem":   flag(),
			"allowPrivilegeEscalation": flag(),
			"allow32Bit":               flag().slipwayOnly(),
			"capabilities": tableOf(Keys{
				"add":  listOf(matching("a capability such as NET_ADMIN", values.Capability)),
				"drop": listOf(matching("a capability such as NET_ADMIN", values.Capability)),
			}),
			"seccompProfile": oneOf("RuntimeDefault", "Unconfined").noEffect(),
		}).v3(),
		"imagePullSecrets": listOf(tableOf(Keys{
			"registry":    name(),
			"username":    text(),
			"password":    name().masked(),
			"passwordEnv": name(),
		})).v3(),
	}
}

// networkKeys define how a service is reached.
func networkKeys() Keys {
	portNumber := matching("a port from 1 to 65535", values.PortNumber)
	portNumber.text = false
	return Keys{
		"port": Rule{What: "a port", Scalar: anyScalar}.or(tableOf(Keys{
			"port":   portNumber,
			"scheme": oneOf(values.Schemes...),
		})).called("service port"),
		"ports": listOf(Rule{What: "a port", Scalar: anyScalar}.or(tableOf(Keys{
			"port":     portNumber,
			"protocol": matching("tcp or udp", values.Protocol),
		}))).v3(),
		"hostPorts": listOf(Rule{What: "a port", Scalar: anyScalar}.or(tableOf(Keys{
			"port":      portNumber,
			"host":      portNumber,
			"whitelist": addresses(),
			"protocol":  matching("tcp or udp", values.Protocol),
		}))).slipwayOnly(),
		"domain":    name().or(listOf(name())).called("service domain"),
		"redirects": redirects().slipwayOnly(),
		"http":      httpKeys().slipwayOnly(),
		"metrics": tableOf(Keys{"port": portNumber,
			"path": matchingReason("a path such as /metrics", values.URLPath).private()}).slipwayOnly(),
		"internal":            flag().protective(),
		"internalAndExternal": flag().v2(),
		"internalRouter":      flag().v3().noEffect().protective(),
		"sticky":              flag(),
		"timeout":             seconds(1, dayMax).v3().orZero(),
		"websocketTimeout":    seconds(1, dayMax).slipwayOnly(),
		"tls":                 tableOf(Keys{"redirect": flag()}).v3(),
		"whitelist":           addresses().v3(),
		"denylist":            addresses().slipwayOnly(),
		"links":               listOf(name()).v2(),
		"certificate": tableOf(Keys{
			"id":       name(),
			"duration": name(),
		}).v3().ignoreKind(tree.Scalar), // an older form is just the name
		"nlb": listOf(tableOf(Keys{
			"port":               Rule{What: "a port", Scalar: anyScalar},
			"containerPort":      Rule{What: "a port", Scalar: anyScalar},
			"protocol":           name(),
			"scheme":             name().protective(),
			"certificate":        name().only("AWS"),
			"cross_zone":         flag().only("AWS"),
			"allow_cidr":         listOf(name()).protective(),
			"preserve_client_ip": flag().only("AWS"),
		})).v2(),
		"annotations":        annotations().v3().only("Kubernetes"),
		"ingressAnnotations": annotations().v3().only("Kubernetes"),
		"dnsConfig":          dnsConfig().v3(),
		"aliases":            listOf(looseHost()).slipwayOnly(),
		"allow":              listOf(name()).slipwayOnly().protective(),
		"networks":           listOf(name()).slipwayOnly().protective(),
		"isolated":           flag().slipwayOnly().protective(),
		"hosts":              mapOf(address()).slipwayOnly(),
		"hostname":           hostname().slipwayOnly(),
	}
}

// addresses is a list of addresses and ranges that are admitted or refused.
func addresses() Rule { return name().or(listOf(name())).protective() }

// probeKeys define the health checks.
func probeKeys() Keys {
	timing := func(more Keys) Rule {
		maps.Copy(more, Keys{
			"grace":            seconds(0, dayMax),
			"interval":         seconds(1, 3600).orZero(),
			"timeout":          seconds(1, 3600).orZero(),
			"successThreshold": whole(1, 100).orZero(),
			"failureThreshold": whole(1, 1000).orZero(),
			"command":          commandLine().slipwayOnly(),
		})
		return tableOf(more)
	}
	path := matchingReason("a path such as /health", values.URLPath).private()
	return Keys{
		"health": path.or(tableOf(Keys{
			"path":     path,
			"grace":    seconds(0, dayMax),
			"interval": seconds(1, 3600).orZero(),
			"timeout":  seconds(1, 3600).orZero(),
			"disable":  flag().v3(),
			"port":     probePort().v3(),
			"tcp":      flag().slipwayOnly(),
			"ports":    flag().slipwayOnly(),
			"command":  commandLine().slipwayOnly(),
			"image":    flag().slipwayOnly(),
			"retries":  whole(1, 1000).orZero().slipwayOnly(),
			"host": matching("a host name such as www.example.org", func(s string) bool {
				return values.Host(strings.ToLower(s)) && s[0] != '*'
			}).slipwayOnly(),
		})).called("service health"),
		"liveness": timing(Keys{
			"path": path,
			"port": probePort(),
		}).v3(),
		"startupProbe": timing(Keys{
			"path":          path,
			"port":          probePort().slipwayOnly(),
			"tcpSocketPort": whole(1, 65535),
		}).v3(),
		"grpcHealthEnabled": flag().v3().noEffect(),
	}
}

// probePort is a port with an optional scheme. The scheme has no effect: probes use that of the service's port.
func probePort() Rule {
	port := matching("a port from 1 to 65535, or scheme:number", values.SchemePort)
	port.text = false
	return port.or(tableOf(Keys{
		"port":   whole(1, 65535),
		"scheme": oneOf(values.Schemes...).noEffect(),
	}))
}

// lifeKeys define how copies start, stop and are replaced.
func lifeKeys() Keys {
	return Keys{
		"drain":       seconds(0, dayMax),
		"termination": tableOf(Keys{"grace": seconds(0, dayMax), "signal": signal().slipwayOnly()}),
		"deployment": tableOf(Keys{
			"minimum":  Rule{What: "a percentage", Scalar: anyWhole},
			"maximum":  Rule{What: "a percentage", Scalar: anyWhole},
			"strategy": oneOf("rolling", "blue-green").slipwayOnly(),
			"canary":   listOf(percent(whole(1, 100))).or(percent(whole(1, 100))).slipwayOnly(),
			"pause":    seconds(1, dayMax).slipwayOnly(),
			"overlap":  flag().slipwayOnly(),
			"watch":    seconds(1, 300).slipwayOnly(), // a deployment waits 600 for a ready copy
			"metrics": tableOf(Keys{
				"errors":       percent(matching("a number above 0, at most 100", values.Adjustment)),
				"latency":      percent(whole(1, 10_000)),
				"requests":     whole(1, 1_000_000_000),
				"clientErrors": percent(matching("a number above 0, at most 100", values.Adjustment)),
				"queries": listOf(tableOf(Keys{
					"query": text(), "min": matching("a number", finite), "max": matching("a number", finite),
				})),
			}).slipwayOnly(),
			"progressDeadline":  seconds(1, dayMax).v3().orZero(),
			"crashRestartLimit": crashLimit().v3().orZero(),
		}),
		"podManagementPolicy": oneOf("OrderedReady", "Parallel").v3(),

		"singleton": flag(),
		"lease":     flag().slipwayOnly(),
		"dependsOn": listOf(name()).or(mapOf(oneOf("started", "healthy", "completed"))).slipwayOnly(),
		"once":      flag().slipwayOnly(),
		"docker":    tableOf(Keys{"restart": oneOf("always", "on-failure", "no")}).slipwayOnly(),
		"agent": flag().or(tableOf(Keys{
			"enabled": flag(),
			"ports":   listOf(Rule{What: "a port", Scalar: anyScalar}).v2(),
		})),
		"scale": counts().or(tableOf(scaleKeys())).called("service scale"),
		"hooks": tableOf(Keys{
			string(api.HookBefore): commandLine(),
			string(api.HookAfter):  commandLine(),
			"rehearse":             flag(),
		}).slipwayOnly(),
		"lifecycle": tableOf(Keys{
			"preStop":   text().encrypted(),
			"postStart": text().encrypted(),
		}).v3(),
		"initContainer": tableOf(Keys{
			"image":         matchingReason("an image reference", values.ImageRef),
			"command":       commandLine(),
			"volumeOptions": volumeOptions(),
			"configMounts":  listOf(configMount()),
		}).v3(),
	}
}

// CrashesMax is the highest crashRestartLimit.
const CrashesMax = 1000

// crashLimit also accepts -1, with which Convox turns the limit off.
func crashLimit() Rule {
	r := whole(1, CrashesMax)
	number := r.Scalar
	r.What += ", or -1"
	r.Scalar = func(n *tree.Node) string {
		if n.Text == "-1" || number(n) == "" {
			return ""
		}
		return "must be " + r.What + tree.Got(n)
	}
	return r
}

// placeKeys define where copies run.
func placeKeys() Keys {
	return Keys{
		"pool":        matching("the name of a pool", values.PoolName).slipwayOnly(),
		"priority":    whole(1, 100).slipwayOnly(),
		"constraints": predicates().slipwayOnly(),
		"devices": listOf(tableOf(Keys{
			"kind":        matching("a kind of device such as gpu", values.Word),
			"vendor":      matching("a vendor such as nvidia", values.Word),
			"model":       name(),
			"count":       whole(1, deviceMax),
			"constraints": predicates(),
		})).slipwayOnly(),
		"affinities": listOf(tableOf(Keys{
			"attribute": name(),
			"operator":  name(),
			"value":     name(),
			"weight":    whole(-100, 100),
		})).slipwayOnly(),
		"spread": name().or(listOf(name().or(tableOf(Keys{
			"attribute": name(),
			"weight":    whole(1, 100),
			"targets":   mapOf(whole(0, 100)),
		})))).slipwayOnly(),
		"spreadAcrossZones":  flag().v3(),
		"nodeSelectorLabels": mapOf(name()).v3(),
		"nodeAffinityLabels": listOf(tableOf(Keys{
			"label":  name(),
			"value":  name(),
			"weight": whole(1, 100),
		})).v3(),
	}
}

// predicates are conditions on attributes.
func predicates() Rule {
	return listOf(name().or(tableOf(Keys{
		"attribute": name(),
		"operator":  name(),
		"value":     name(),
	})))
}

// storageKeys define the files and directories of a process.
func storageKeys() Keys {
	secrets := listOf(matching("the name of a variable", values.EnvName))
	secrets.What = "a list of names of variables"
	return Keys{
		"renamedFrom":        name().slipwayOnly(),
		"volumesRenamedFrom": mapOf(name()).slipwayOnly(),

		"volumes":       listOf(name()),
		"volumeOptions": volumeOptions().v3(),
		"configMounts":  listOf(configMount()).v3(),
		"secrets":       secrets.slipwayOnly(),
		"stateful":      flag().v3(),
		"storage":       amount(" of GB", 1, 1_000_000).slipwayOnly(),
		"backups":       whole(0, 100).slipwayOnly(),
	}
}

// volumeOptions are directories of several kinds, of a service or of its init container.
func volumeOptions() Rule {
	accessMode := oneOf("ReadWriteOnce", "ReadOnlyMany", "ReadWriteMany")
	return listOf(tableOf(Keys{
		"emptyDir": emptyDir(),
		"nfs": tableOf(Keys{"id": name(), "mountPath": name(), "server": name(), "path": name(),
			"readOnly": flag()}).slipwayOnly(),
		"awsEfs": tableOf(Keys{
			"id": name(), "mountPath": name(), "accessMode": accessMode, "storageClass": name().only("Kubernetes"),
			"volumeHandle": name(),
		}),
		"azureFiles": tableOf(Keys{
			"id": name(), "mountPath": name(), "accessMode": accessMode,
			"shareSize":    matching("a size of at least 100Gi", values.ShareSize).only("Azure"),
			"storageClass": name().only("Kubernetes"), "volumeHandle": name(),
		}),
		"persistentVolumeClaim": name().or(tableOf(Keys{
			"id": name(), "mountPath": name(), "size": name(),
			"accessMode": anything().only("Kubernetes"), "storageClass": anything().only("Kubernetes"),
		})),
	}))
}

func emptyDir() Rule {
	return tableOf(Keys{
		"id":        name(),
		"mountPath": name(),
		"medium":    oneOf("", "Memory"),
		"sizeLimit": matching("a size such as 64Mi", values.Size),
	})
}

func configMount() Rule {
	return tableOf(Keys{
		"id": name(), "dir": name(), "filename": name(), "writable": flag().slipwayOnly(), "executable": flag().slipwayOnly(),
	})
}

// clusterKeys configure the platforms that Convox runs on.
func clusterKeys() Keys {
	return Keys{
		"policies": listOf(name()).v2().only("AWS"),
		"tags":     mapOf(text()).v2().only("AWS"),
		"accessControl": tableOf(Keys{
			"awsPodIdentity": tableOf(Keys{"policyArns": listOf(name())}),
		}).v3().only("AWS"),
	}
}

func counts() Rule {
	r := matching(fmt.Sprintf("a count up to %d such as 3, or a range such as 1-5", countMax), values.CountRange)
	r.text = false
	return r
}

// httpKeys define what routers do with the requests for a service besides passing them on.
func httpKeys() Rule {
	rate := matching("a rate such as 10/s or 600/m", func(s string) bool {
		_, _, ok := values.ParseRate(s)
		return ok
	})
	concurrency := matching("a number from 1 to 100000, auto or off", func(s string) bool {
		_, ok := ParseConcurrency(s)
		return ok
	})
	concurrency.text = false // off needs no quotes, because false means the same
	names := name().or(listOf(name()))
	return tableOf(Keys{
		"auth":        mapOf(name().masked()),
		"compress":    flag(),
		"concurrency": concurrency,
		"cors": tableOf(Keys{"origins": names, "methods": names, "headers": names, "expose": names,
			"credentials": flag(), "maxAge": seconds(0, dayMax)}),
		"errors": mapOf(text()),
		"forwardAuth": text().or(tableOf(Keys{"url": text(), "headers": names, "timeout": seconds(1, 60)})).
			protective(),
		"headers": mapOf(text()),
		"hsts": flag().or(tableOf(Keys{"maxAge": seconds(0, 730*dayMax), "subdomains": flag(),
			"preload": flag()})),
		"open":        text().or(listOf(text())).protective(),
		"stripPrefix": flag(),
		"log": matching("combined or json", func(s string) bool {
			return slices.Contains([]string{"combined", "json"}, strings.ToLower(s))
		}),
		"maxBody": matching("a size such as 10MB", func(s string) bool {
			size, ok := values.ParseBytes(s)
			return ok && size > 0
		}),
		"rate":      rate.or(tableOf(Keys{"limit": rate, "burst": whole(1, 100_000)})),
		"requestId": flag(),
		"routes":    flag(),
	})
}

// ParseConcurrency returns the value of api.HTTP.Concurrency for the text of http.concurrency.
func ParseConcurrency(s string) (limit int, ok bool) {
	switch strings.ToLower(s) {
	case "auto":
		return 0, true
	case "off", "false": // tools for YAML 1.1 rewrite off as false
		return api.ConcurrencyOff, true
	}
	limit, err := strconv.Atoi(s)
	return limit, err == nil && limit >= 1 && limit <= 100_000
}

// redirects is the grammar of redirects: names, or a map from names to where they lead.
func redirects() Rule {
	target := tableOf(Keys{"to": name(), "status": oneOf("301", "302", "307", "308")})
	return listOf(name()).or(mapOf(name().or(target)))
}

// percent also accepts a sign, as in 5%.
func percent(r Rule) Rule {
	check := r.Scalar
	r.Scalar = func(n *tree.Node) string {
		n.Text = strings.TrimSpace(strings.TrimSuffix(n.Text, "%"))
		return check(n)
	}
	return r
}
