// Package develop has the command that runs an app for its developer: it builds and deploys the app, shows its log,
// forwards its ports to this machine, and brings changed files into the running processes.
//
// One goroutine, session.run, owns everything that changes. Others send it what happened: batches of changed files,
// events of the app, and the end of a build.
//
// Each directory that is part of a build has a watch (watch.go), so nothing runs while nothing changes. Events only say
// where to look: what changed is found by comparing what is there with what was there (local.go, diff.go).
package develop
