// Package durable replaces files safely. After a crash of the program or the machine, a file has the old content or
// the new one, and always the new one once the call has returned. Libraries that only rename do not wait for the
// directory. With them, a key that was already handed out could be gone after a power cut. It imports none of our
// packages and starts no goroutine.
package durable
