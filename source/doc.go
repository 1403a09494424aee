// Package source reads the source of an app for every client, and packs it for a build. Read returns its manifest: a
// file, converted Compose files, or what is derived from the code plus the user's changes. Packing applies
// .dockerignore, never includes the data of a rack, and keeps untracked files of secrets out of images.
package source
