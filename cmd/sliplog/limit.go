package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"syscall"
)

// execLimited sets the limit of open files, and replaces this program by a command. It returns only if that fails.
func execLimited(soft, hard string, command []string) error {
	cur, errSoft := strconv.ParseUint(soft, 10, 64)
	most, errHard := strconv.ParseUint(hard, 10, 64)
	if err := errors.Join(errSoft, errHard); err != nil {
		return err
	}
	if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Cur: cur, Max: most}); err != nil {
		return fmt.Errorf("set the limit of open files: %w", err)
	}
	return become(command)
}

// become replaces this program by a command. It returns only if that fails.
func become(command []string) error {
	path, err := exec.LookPath(command[0])
	if err != nil && !errors.Is(err, exec.ErrDot) {
		return err
	}
	return fmt.Errorf("%s: %w", path, syscall.Exec(path, command, os.Environ()))
}
