// Package detect looks at the files of an app, and proposes a manifest, a Dockerfile and an ignore list as a person
// would write them. It only reads, and remembers which file led to each decision.
package detect
