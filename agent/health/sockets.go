package health

import (
	"bufio"
	"encoding/hex"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
)

// socketsMax limits the number of reported sockets.
const socketsMax = 20

// stateEstablished is how /proc/net/tcp marks an open connection.
const stateEstablished = "01"

// Sockets lists the TCP ports that are open for connections in the network namespace of a process, as "tcp
// 0.0.0.0:80". It reads /proc/<pid>/net (proc(5)).
func Sockets(pid int) (out []string, err error) {
	err = eachSocket(pid, func(line string) {
		if addr, ok := listening(line); ok && len(out) < socketsMax && !slices.Contains(out, addr) {
			out = append(out, addr)
		}
	})
	slices.Sort(out)
	return out, err
}

// Clients counts the connections to a port in the network namespace of a process, by the address that they come from.
func Clients(pid, port int) (map[string]int, error) {
	all := map[string]int{}
	return all, eachSocket(pid, func(line string) {
		if fields := strings.Fields(line); len(fields) >= 4 && fields[3] == stateEstablished {
			_, own, _ := endpoint(fields[1]) // 0 if it cannot be read
			if from, _, ok := endpoint(fields[2]); ok && int(own) == port {
				all[from.String()]++
			}
		}
	})
}

// Outgoing counts the connections from the network namespace of a process to a port of any address.
func Outgoing(pid, port int) (n int, err error) {
	err = eachSocket(pid, func(line string) {
		if fields := strings.Fields(line); len(fields) >= 4 && fields[3] == stateEstablished {
			if _, remote, ok := endpoint(fields[2]); ok && int(remote) == port {
				n++
			}
		}
	})
	return n, err
}

// eachSocket passes on the lines of /proc/<pid>/net/tcp and tcp6.
func eachSocket(pid int, use func(line string)) error {
	for _, family := range []string{"", "6"} {
		if hasNoSockets(pid, family) {
			continue
		}
		f, err := os.Open(fmt.Sprintf("/proc/%d/net/tcp%s", pid, family))
		if err != nil {
			return fmt.Errorf("sockets of process %d: %w", pid, err)
		}
		for lines := bufio.NewScanner(f); lines.Scan(); {
			use(lines.Text())
		}
		f.Close()
	}
	return nil
}

// hasNoSockets asks the counter of a network namespace. To list its sockets, the kernel walks the table of the whole
// machine, which takes milliseconds even if there are none.
func hasNoSockets(pid int, family string) bool {
	counts, _ := os.ReadFile(fmt.Sprintf("/proc/%d/net/sockstat%s", pid, family)) // without them, the list tells
	return strings.Contains(strings.ReplaceAll(string(counts), "\n", " "), "TCP"+family+": inuse 0 ")
}

// listening parses one line of /proc/net/tcp. It returns false if the socket is not in the state LISTEN.
func listening(line string) (string, bool) {
	const stateListen = "0A"
	fields := strings.Fields(line)
	if len(fields) < 4 || fields[3] != stateListen {
		return "", false
	}
	ip, port, ok := endpoint(fields[1])
	if !ok {
		return "", false
	}
	return "tcp " + net.JoinHostPort(ip.String(), fmt.Sprint(port)), true
}

// endpoint parses an address in /proc/net/tcp.
func endpoint(field string) (ip net.IP, port uint16, ok bool) {
	host, digits, _ := strings.Cut(field, ":")
	if _, err := fmt.Sscanf(digits, "%04X", &port); err != nil {
		return nil, 0, false
	}
	raw, err := hex.DecodeString(host)
	if err != nil || len(raw)%4 != 0 {
		return nil, 0, false
	}
	for i := 0; i < len(raw); i += 4 { // each 32-bit word is in the machine's byte order, little-endian
		slices.Reverse(raw[i : i+4])
	}
	return raw, port, true
}
