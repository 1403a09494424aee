// Package rack contains the end-to-end tests: a real rack in its own processes, with real containers, images that the
// rack builds, and requests through its router.
//
// Each test has its own rack, with its own data directory, ports, containerd, bridge and firewall table. Only the
// stories of TestOneRack share a rack, and each has its own app. At its end, each test checks that the machine is as
// it was before. The tests need root and Linux. TestTutorial and TestAppsOfOthers (make long) build apps that
// download modules from the Go module proxy, like the builds of any user.
package rack
