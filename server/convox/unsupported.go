package convox

// unsupportedRoutes returns the routes of Convox, version 2 and 3, that this rack does not implement yet.
// docs/reference/convox.md lists them.
func unsupportedRoutes() []route {
	var out []route
	for _, group := range []struct {
		why    string
		routes [][2]string
	}{
		{"config files belong in the manifest (configs); ${NAME} inserts a value of the environment", [][2]string{
			{"GET", "/apps/{app}/configs"}, {"GET", "/apps/{app}/configs/{name}"}, {"PUT", "/apps/{app}/configs/{name}"},
		}},
		{"values are not masked; to hide the environment from somebody, give them a token with the role viewer",
			[][2]string{{"PUT", "/apps/{app}/configs/cli-env-mask"}}},
		{"to run an existing image, name it in the manifest (image:)",
			[][2]string{{"POST", "/apps/{app}/builds/{id}/image"}}},
		{"only the rack can change a build", [][2]string{{"PUT", "/apps/{app}/builds/{id}"}}},
		{"the rack does not store objects for apps", [][2]string{
			{"GET", "/apps/{app}/objects"}, {"GET", "/apps/{app}/objects/{key...}"}, {"HEAD", "/apps/{app}/objects/{key...}"},
			{"DELETE", "/apps/{app}/objects/{key...}"},
		}},
		{"set the number of copies of a service; configure autoscaling in the manifest", [][2]string{
			{"POST", "/apps/{app}/services/{service}/scale-override"},
			{"POST", "/apps/{app}/services/{service}/triggers/enable"},
			{"POST", "/apps/{app}/services/{service}/triggers/disable"},
			{"POST", "/apps/{app}/services/{service}/triggers/threshold"},
		}},
		{"use: slipway why", [][2]string{{"GET", "/apps/{app}/diagnose"}}},
		{"the manifest is part of the release", [][2]string{{"GET", "/apps/{app}/manifest/services/{service}"}}},
		{"the rack does not track costs", [][2]string{
			{"GET", "/apps/{app}/cost"}, {"POST", "/apps/{app}/budget"}, {"DELETE", "/apps/{app}/budget"},
			{"GET", "/apps/{app}/budget/shutdown-state"}, {"POST", "/apps/{app}/budget/reset"},
			{"POST", "/apps/{app}/budget/simulate-shutdown"}, {"POST", "/apps/{app}/budget/dismiss-recovery"},
		}},
		{"upgrade the rack with its packages (docs/rack/upgrade.md); it has no parameters",
			[][2]string{{"PUT", "/system"}, {"GET", "/system/releases"}}},
		{"to revoke a token, use: slipway rack tokens delete", [][2]string{{"PUT", "/system/jwt/rotate"}}},
		{"you cannot add events; to read those of the rack, use: slipway events", [][2]string{{"POST", "/events"}}},
		{"Slipway has no SSH; log in as you usually do",
			[][2]string{{socketMethod, "/instances/{id}/shell"}, {"POST", "/instances/keyroll"}}},
	} {
		for _, r := range group.routes {
			out = append(out, route{method: r[0], path: r[1], right: rightRead, unsupported: group.why,
				summary: "Not supported: " + group.why})
		}
	}
	return out
}
