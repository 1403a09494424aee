// Package detect looks at the files of an app, and proposes a manifest, a Dockerfile and an ignore list as a person
// would write them. It only reads, and remembers which file led to each decision.
//
// Look gathers facts, applies rules, and writes the result. Facts are what an app declares: its lists of packages, lock
// and version files, a Dockerfile, the files of other platforms, .env.example, and the settings of its framework. The
// language (a stack) has tables that say what each package needs. What the files do not tell becomes a check or an
// error, never a silent guess.
//
// Of other sources, a stack reads only what it needs to build and start the program, such as its entry and its port.
// What a program does with files and addresses is not guessed: the rack sees that when it runs. An image has the code
// that is in git, unchanged. Take a new rule only with an app in e2e/proposals that is built, and fails without it.
package detect
