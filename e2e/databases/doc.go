// Package databases tests backups, their proof, restores and imports against real servers, without a rack.
//
// Each server runs from the image of cmd/slipwayd/images, in namespaces of its own, with the variables and the command
// that a rack would give it. make long tries 200 generated schemas.
package databases
