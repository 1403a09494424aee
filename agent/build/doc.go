// Package build makes images on a node: it turns an uploaded source, or the name of a foreign image, into images in
// the rack's registry. It is the only package that imports BuildKit.
//
// # Two processes
//
// The engine is BuildKit as a library: solver, Dockerfile frontend, runc, overlayfs. It runs in a child process, whose
// main function is ChildMain. Builder is the other half, in the agent. Builder.Run starts the child when a build needs
// it and stops it after a while without builds, because an idle engine uses memory. The child is the first process of
// its own pid, mount and network namespaces and dies with the agent. So after a kill -9 of either, the kernel ends
// every step and removes every mount, network and runc state. Two things remain: the cache, which the next child
// opens unless cacheGuard discards it, and empty cgroups, which the next start removes.
//
// # What a build may reach
//
// A Dockerfile is untrusted code. Each step has its own network namespace on a bridge whose only exit is a relay in
// the child. The relay opens TCP connections from the machine's own namespace, to every address except loopback,
// link-local (where clouds keep credentials), the machine's own addresses and the networks in Config.Deny. The engine
// itself is in that network too, so the same rule applies to ADD of a URL and to git. The puller follows it too.
// Only the rack's registry has a separate connection. Names are resolved by the machine's name servers. UDP, ICMP, IPv6
// and NFS do not get out. Nothing is changed on the machine: no bridge, address, route, firewall rule or sysctl.
//
// More limits:
// - "# syntax=" lines are ignored, and entitlements (host network, insecure steps) are not given.
// - A source policy refuses images of other apps.
// - Each app has its own cache mounts, and its own results of the steps that use those or secrets.
// - The results of other steps are shared only within a team.
// - All steps share one limit of memory and of processes; the engine has its own.
// - A build may take an hour.
// - A source archive is read by unpack, which trusts nothing, and creates no file with a name from it.
//
// # Sources
//
// Each build fetches its whole source, and the engine reads it from a tree in memory. The engine keeps a copy of the
// context of each service in its cache, and requests only the files that differ from it. See contextKeys for when it
// must not use that copy.
//
// # Where images are found
//
// The agent's puller copies every image into the app's repository, whether a Dockerfile or a service names it, and the
// engine reads only from there. DESIGN.md has the rules. Results are pushed to the same repository and named by digest.
// A name under build.images stands for the result of another service in the same job, which is built first.
//
// # Goroutines
//
// Run owns the child and a goroutine that waits for it; Build owns what it starts and returns after it has ended. A
// Builder may run any number of builds at once.
package build
