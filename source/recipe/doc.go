// Package recipe reads a Dockerfile to find out what it does with the files of its context: whether the image gets a
// file, where the file is then, and whether a change to it means that the image must be built again. It is pure.
package recipe
