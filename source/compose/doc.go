// Package compose turns Compose files into the text of a manifest, so that there is one way to run an app.
//
// compose-go reads the files (load.go). The text of a manifest is stored unencrypted, so in commands and environments
// the library gets a mark in the place of each variable (text.go), and the values become variables of the app
// (variables.go). keys.go says of each key of the specification whether it is taken, has no effect, or is refused.
//
// Some decisions depend on the disk, such as whether ./data is a volume. The manifest records them, and the next
// conversion keeps them (memory.go): that is also how somebody without the env files can deploy.
package compose
