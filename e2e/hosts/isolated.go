package hosts

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
)

// Isolated is a network for programs that reach some TCP addresses of the machine, and nothing else. No link comes or
// goes in it, whatever happens on the machine. It ends with Close and its programs, also if this program is killed.
type Isolated struct {
	network *os.File
	doors   []net.Listener
}

// Isolate makes a network in which programs reach addresses under the same addresses.
func Isolate(addresses ...string) (*Isolated, error) {
	i := &Isolated{}
	err := onThread(func() (err error) {
		if err := lonelyNetwork(); err != nil {
			return err
		}
		if i.network, err = os.Open("/proc/thread-self/ns/net"); err != nil {
			return err
		}
		for _, address := range addresses {
			door, err := net.Listen("tcp", address) // stays in this network
			if err != nil {
				return errors.Join(err, i.Close())
			}
			i.doors = append(i.doors, door)
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("hosts: make a network that reaches %s: %w", addresses, err)
	}
	for n, door := range i.doors {
		go i.forward(door, addresses[n])
	}
	return i, nil
}

// forward connects each connection from inside with the address outside, until Close.
func (i *Isolated) forward(door net.Listener, address string) {
	for {
		inside, err := door.Accept()
		if err != nil {
			return
		}
		go func() {
			defer inside.Close()
			outside, err := net.Dial("tcp", address)
			if err != nil {
				return // the program sees that nobody answers
			}
			defer outside.Close()
			go func() {
				_, _ = io.Copy(outside, inside) // an error means that one side has left
				_ = outside.(*net.TCPConn).CloseWrite()
			}()
			_, _ = io.Copy(inside, outside)
		}()
	}
}

// Enter lets a command that has not started yet run in the network. Its process is the program itself.
func (i *Isolated) Enter(cmd *exec.Cmd) {
	enter := exec.Command("nsenter", fmt.Sprintf("--net=/proc/%d/fd/%d", os.Getpid(), i.network.Fd()), "--", cmd.Path)
	cmd.Path, cmd.Err, cmd.Args = enter.Path, errors.Join(cmd.Err, enter.Err), append(enter.Args, cmd.Args[1:]...)
}

// Close ends all ways out of the network.
func (i *Isolated) Close() error {
	err := i.network.Close()
	for _, door := range i.doors {
		err = errors.Join(err, door.Close())
	}
	return err
}
