//go:build ignore

package main

import (
	"io/fs"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"
)

// While you develop, this takes the place of the program: it compiles the source, and again after each change.
func main() {
	if command := os.Args[1]; command != "web" && command != "worker" { // a hook or a timer runs once
		if compile() != nil {
			log.Fatal(syscall.Exec("/tmp/shop", os.Args, os.Environ()))
		}
		os.Exit(1)
	}
	files, err := syscall.InotifyInit()
	if err != nil {
		log.Fatal(err)
	}
	pause := 5 * time.Millisecond // files that were changed together arrive together
	if os.Args[1] == "worker" {
		pause = time.Second // the page comes first: two compilers at once take longer
	}
	var shop *exec.Cmd
	var runs fs.FileInfo
	for {
		if err := watch(files); err != nil {
			log.Fatal(err)
		}
		if next := compile(); next != nil && !os.SameFile(next, runs) {
			runs = next
			if shop != nil {
				_ = shop.Process.Signal(syscall.SIGTERM) // it may have ended
				_ = shop.Wait()
			}
			shop = command("/tmp/shop", os.Args[1:]...)
			if err := shop.Start(); err != nil {
				log.Fatal(err)
			}
		}
		if _, err := syscall.Read(files, make([]byte, 4096)); err != nil { // waits for a change
			log.Fatal(err)
		}
		time.Sleep(pause)
	}
}

// watch notices files that are replaced or deleted. The rack replaces each file as a whole.
func watch(files int) error {
	return filepath.WalkDir(".", func(name string, e fs.DirEntry, err error) error {
		if err == nil && e.IsDir() {
			_, err = syscall.InotifyAddWatch(files, name, syscall.IN_MOVED_TO|syscall.IN_DELETE)
		}
		return err
	})
}

// compile returns the program, or nil. If no source has changed, it is the same file as before.
func compile() fs.FileInfo {
	if command("go", "build", "-o", "/tmp/shop", ".").Run() != nil {
		return nil // go has said why
	}
	program, err := os.Stat("/tmp/shop")
	if err != nil {
		log.Fatal(err)
	}
	return program
}

func command(name string, args ...string) *exec.Cmd {
	c := exec.Command(name, args...)
	c.Stdout, c.Stderr = os.Stdout, os.Stderr
	c.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGTERM} // ends with this program
	return c
}
