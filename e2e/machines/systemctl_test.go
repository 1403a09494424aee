package machines

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

// TestMain is also the program systemctl of the hosts.
func TestMain(m *testing.M) {
	if filepath.Base(os.Args[0]) != "systemctl" {
		os.Exit(m.Run())
	}
	if err := systemctl(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "systemctl:", err)
		os.Exit(1)
	}
}

// systemctl runs the units of the package from their files, and waits until they say that they are ready. Unlike
// systemd, it does not restart one that ends. The verb boot starts the units that are enabled.
func systemctl(args []string) error {
	if i := slices.Index(args, "--no-block"); i >= 0 {
		return exec.Command("/usr/bin/systemctl", slices.Delete(args, i, i+1)...).Start()
	}
	words := slices.DeleteFunc(slices.Clone(args), func(arg string) bool { return arg[0] == '-' })
	verb, failed := words[0], error(nil)
	if verb == "reboot" {
		return os.WriteFile("/var/log/reboot", nil, 0o644) // the test does the rest
	}
	for _, name := range words[1:] {
		u := unit(strings.TrimSuffix(name, ".service"))
		_, disabled := os.Stat(u.enabled())
		switch {
		case verb == "is-active":
			if _, err := os.Stat(u.file("ready")); err != nil || u.pid() == 0 {
				return errors.New("inactive")
			}
		case verb == "is-enabled":
			failed = errors.Join(failed, disabled)
		case verb == "enable":
			failed = errors.Join(failed, os.WriteFile(u.enabled(), nil, 0o644), u.start())
		case verb == "stop":
			u.stop()
		case verb == "disable":
			os.Remove(u.enabled())
			u.stop()
		case verb == "start":
			failed = errors.Join(failed, u.start())
		case verb == "try-restart" && disabled == nil, verb == "boot" && disabled == nil:
			u.stop()
			failed = errors.Join(failed, u.start())
		case verb != "try-restart" && verb != "boot":
			return fmt.Errorf("the stand-in does not know %q", verb)
		}
	}
	return failed
}

type unit string

func (u unit) file(kind string) string { return "/run/" + string(u) + "." + kind }
func (u unit) enabled() string         { return "/etc/" + string(u) + ".enabled" }

// pid returns the process of the unit; 0 if there is none.
func (u unit) pid() int {
	text, _ := os.ReadFile(u.file("pid"))
	if pid, err := strconv.Atoi(string(text)); err == nil && syscall.Kill(pid, 0) == nil {
		return pid
	}
	return 0
}

func (u unit) stop() {
	os.Remove(u.file("ready"))
	if pid := u.pid(); pid != 0 {
		text, _ := os.ReadFile("/lib/systemd/system/" + string(u) + ".service")
		if found := regexp.MustCompile(`(?m)^ExecStop=-(.*)$`).FindSubmatch(text); found != nil {
			exec.Command("sh", "-c", "SERVICE_RESULT=success "+string(found[1])).Run()
		}
		syscall.Kill(pid, syscall.SIGTERM)
		for syscall.Kill(pid, 0) == nil {
			time.Sleep(20 * time.Millisecond) // polls
		}
	}
}

func (u unit) start() error {
	if u.pid() != 0 {
		return nil
	}
	text, err := os.ReadFile("/etc/systemd/system/" + string(u) + ".service")
	if err != nil {
		if text, err = os.ReadFile("/lib/systemd/system/" + string(u) + ".service"); err != nil {
			return err
		}
	}
	value := func(text []byte, key string) string {
		return string(regexp.MustCompile(`(?m)^` + key + `=(.*)$`).FindSubmatch(text)[1])
	}
	env, err := os.ReadFile(value(text, "EnvironmentFile"))
	if err != nil {
		return err
	}
	args := strings.Fields(os.Expand(value(text, "ExecStart"), func(name string) string { return value(env, name) }))
	os.Remove(u.file("notify"))
	notify, err := net.ListenPacket("unixgram", u.file("notify"))
	if err != nil {
		return err
	}
	log, err := os.OpenFile("/var/log/"+string(u)+".log", os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Dir, cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = "/", log, log, &syscall.SysProcAttr{Setsid: true}
	cmd.Env = []string{"PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin", "NOTIFY_SOCKET=" + u.file("notify")}
	if err := cmd.Start(); err != nil {
		return err
	}
	if err := os.WriteFile(u.file("pid"), []byte(strconv.Itoa(cmd.Process.Pid)), 0o644); err != nil {
		return err
	}
	go func() { cmd.Wait(); notify.Close() }()
	if _, _, err := notify.ReadFrom(make([]byte, 100)); err != nil {
		return fmt.Errorf("%s has ended before it was ready", u)
	}
	return os.WriteFile(u.file("ready"), nil, 0o644)
}
