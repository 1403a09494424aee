package network

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// HostsFile returns the /etc/hosts of a process.
func (e Endpoint) HostsFile() []byte {
	return fmt.Appendf(nil, "127.0.0.1\tlocalhost\n::1\tlocalhost ip6-localhost ip6-loopback\n%s\t%s\n", e.Addr,
		e.Hostname)
}

// ResolvConf returns the /etc/resolv.conf of a process of app. The node is its name server. It resolves both "service"
// and "service.app" in the search domain, which tells it who asks. With ndots:2, names with one dot are searched there
// before the public DNS, where shop, app and blog are top-level domains. The rack's domain is no search domain, because
// an app named com would then have example.com for all apps.
func (n *Network) ResolvConf(app string) []byte {
	search := strings.Trim(app+"."+n.cfg.Domain, ".")
	return fmt.Appendf(nil, "nameserver %s\nsearch %s\noptions ndots:2\n", n.Gateway(), search)
}

// writeAtomic writes a file atomically.
func writeAtomic(file string, doc []byte) error {
	tmp := filepath.Join(filepath.Dir(file), "."+filepath.Base(file)) // no reader uses this name
	if err := os.WriteFile(tmp, doc, 0o600); err != nil {
		return err
	}
	return os.Rename(tmp, file)
}

// removeFile removes a file. It is no error if there is none.
func removeFile(file string) error {
	if err := os.Remove(file); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
