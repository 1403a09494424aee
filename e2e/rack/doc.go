// Package rack contains the end-to-end tests: a real rack in its own processes, with real containers, images that the
// rack builds, and requests through its router.
//
// A rack has its own data directory, ports, containerd, bridge and firewall table. A test that kills, fills or sets up
// its rack has one to itself. The stories of TestOneRack and TestEverydayWork share one, each with its own app. At its
// end, each test checks that the machine is as it was before. TestTutorial and TestAppsOfOthers (make long) build apps
// that download modules from the Go module proxy, like the builds of any user.
package rack
