// Package aws has the long tests of AWS that use the programs: the stack of a rack at the emulator moto, and the
// policies in the simulator iam-simulate. Both are by others, and run on this machine. Nothing here calls AWS.
package aws
