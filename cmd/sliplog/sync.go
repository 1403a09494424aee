package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"
)

const (
	// syncedFile tells a waiting command that it may start. Every user of a container can write to its directory.
	syncedFile = "/dev/shm/.slipway-synced"
	// syncMax is longer than the time that slipway start allows itself to send files.
	syncMax   = 70 * time.Second
	syncEvery = 10 * time.Millisecond
)

// runWhenSynced replaces this program by a command, once the process has its files. It exits if that fails.
func runWhenSynced(command []string) {
	if err := awaitSynced(syncedFile, syncMax); err != nil {
		fmt.Fprintf(os.Stderr, "the command was not run, because it lacks the files of slipway start: %s; "+
			"try again, or pass --release to run it with the files of a build\n", err)
		os.Exit(125)
	}
	fmt.Fprintln(os.Stderr, "the command cannot be run:", become(command))
	os.Exit(127)
}

// awaitSynced waits until reportSynced has written the file, and returns the problem that it has reported.
func awaitSynced(file string, limit time.Duration) error {
	for end := time.Now().Add(limit); time.Now().Before(end); time.Sleep(syncEvery) {
		problem, err := os.ReadFile(file)
		switch {
		case errors.Is(err, fs.ErrNotExist):
		case err != nil:
			return err
		case len(problem) > 0:
			return errors.New(string(problem))
		default:
			return nil
		}
	}
	return fmt.Errorf("they did not arrive within %s", limit)
}

// reportSynced ends the wait of awaitSynced. problem is why the process has not got its files; "" if it has.
func reportSynced(file, problem string) error {
	if err := os.WriteFile(file+".new", []byte(problem), 0o644); err != nil {
		return err
	}
	return os.Rename(file+".new", file)
}
