// Package strays keeps what a process has written outside its volumes for a day after its end.
//
// It reads the container's writable layer. Apps write caches and logs there all the time, so it reports only SQLite
// databases, files in a VOLUME of the image, and files that came after the start into a directory for uploads. The rest
// is kept without a report, as long as there is space for it.
//
// When a deployment adds a volume, the old copy leaves all its files at that path in the store (Files.Leave), and the
// volume takes them before any process uses it (Volume.Take). If the deployment fails, they go back (Files.TakeBack).
package strays
