package hosts

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"net"

	"golang.org/x/sys/unix"
)

// captureMax is how many bytes the kernel keeps for a Capture between two reads.
const captureMax = 256 << 20

// Capture records the frames that pass a link, in both directions.
type Capture struct{ fd int }

// NewCapture begins to record on a link in the network of the calling thread; see Host.Within.
func NewCapture(link string) (*Capture, error) {
	l, err := net.InterfaceByName(link)
	if err != nil {
		return nil, fmt.Errorf("hosts: capture on %s: %w", link, err)
	}
	fd, err := unix.Socket(unix.AF_PACKET, unix.SOCK_RAW|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, 0)
	if err != nil {
		return nil, fmt.Errorf("hosts: capture on %s: %w", link, err)
	}
	all := binary.NativeEndian.Uint16(binary.BigEndian.AppendUint16(nil, unix.ETH_P_ALL))
	err = errors.Join(unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUFFORCE, captureMax),
		unix.Bind(fd, &unix.SockaddrLinklayer{Protocol: all, Ifindex: l.Index}))
	if err != nil {
		return nil, errors.Join(fmt.Errorf("hosts: capture on %s: %w", link, err), unix.Close(fd))
	}
	return &Capture{fd}, nil
}

// Count returns how many frames have passed since the last call, and how many of them contain a text. It is an error
// if some were not recorded.
func (c *Capture) Count(text string) (frames, with int, err error) {
	err = c.Read(func(frame []byte) {
		frames++
		if bytes.Contains(frame, []byte(text)) {
			with++
		}
	})
	return frames, with, err
}

// Read passes each frame since the last call to take, which must not keep it. It is an error if some were not recorded.
func (c *Capture) Read(take func(frame []byte)) error {
	frame := make([]byte, 128<<10)
	for {
		n, err := unix.Read(c.fd, frame)
		if errors.Is(err, unix.EAGAIN) {
			break
		}
		if err != nil {
			return fmt.Errorf("hosts: capture: %w", err)
		}
		take(frame[:n])
	}
	stats, err := unix.GetsockoptTpacketStats(c.fd, unix.SOL_PACKET, unix.PACKET_STATISTICS)
	if err == nil && stats.Drops > 0 {
		err = fmt.Errorf("hosts: the capture has missed %d frames", stats.Drops)
	}
	return err
}

// Close ends the recording.
func (c *Capture) Close() error { return unix.Close(c.fd) }
