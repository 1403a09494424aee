package network

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"slipway/api"
)

// HostsFile returns the /etc/hosts of a process, with more addresses by their names.
func (e Endpoint) HostsFile(more map[string]string) []byte {
	doc := []byte("127.0.0.1\tlocalhost\n::1\tlocalhost ip6-localhost ip6-loopback\n")
	for _, name := range slices.Sorted(maps.Keys(more)) {
		doc = fmt.Appendf(doc, "%s\t%s\n", more[name], name)
	}
	names := e.Hostname
	if short, _, ok := strings.Cut(names, "."); ok {
		names += " " + short
	}
	return fmt.Appendf(doc, "%s\t%s\n", e.Addr, names)
}

// ResolvConf returns the /etc/resolv.conf of a process of app. The node is its name server. It resolves both "service"
// and "service.app" in the search domain, which tells it who asks. With ndots:2, names with one dot are searched there
// before the public DNS, where shop, app and blog are top-level domains. The rack's domain is no search domain, because
// an app named com would then have example.com for all apps.
func (n *Network) ResolvConf(app string, own *api.DNSConfig) []byte {
	own = cmp.Or(own, &api.DNSConfig{})
	doc := fmt.Appendf(nil, "nameserver %s\n", n.Gateway())
	for _, server := range own.Nameservers {
		doc = fmt.Appendf(doc, "nameserver %s\n", server)
	}
	search := append([]string{strings.Trim(app+"."+n.cfg.Domain, ".")}, own.Searches...)
	return fmt.Appendf(doc, "search %s\noptions ndots:%d\n", strings.Join(search, " "),
		*cmp.Or(own.Ndots, new(api.NdotsDefault)))
}

// writeAtomic writes a file atomically.
func writeAtomic(file string, doc []byte) error {
	tmp := filepath.Join(filepath.Dir(file), "."+filepath.Base(file)) // no reader uses this name
	if err := os.WriteFile(tmp, doc, 0o600); err != nil {
		return err
	}
	return os.Rename(tmp, file)
}

// writeJSON writes a value to a file atomically.
func writeJSON(file string, value any) error {
	doc, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return writeAtomic(file, doc)
}

// removeFile removes a file. It is no error if there is none.
func removeFile(file string) error {
	if err := os.Remove(file); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
