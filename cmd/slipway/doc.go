// Command slipway is the CLI for users of a rack.
//
// Each command has its own file in package commands, which builds on package shell. It reads its arguments, calls
// api/client and prints the result: tables for people, JSON with --json.
package main
