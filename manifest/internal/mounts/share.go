package mounts

import (
	"net/netip"
	"slices"
	"strings"

	"slipway/api"
	"slipway/api/pattern"
	"slipway/manifest/internal/tree"
	"slipway/manifest/values"
)

// shares reads the network file systems in volumeOptions: nfs, and those of clouds if volumeHandle names an NFS
// directory, as SERVER:/DIRECTORY.
func (l *Loader) shares(spec *api.ServiceSpec, service, item *tree.Node) {
	for _, kind := range fileServers {
		n := item.Get(kind)
		if m, ok := l.share(n, kind, nil); ok && l.checkMount(spec, n.Get("mountPath").Or(n), m.Path) &&
			l.free(spec, n, m.Path) {
			spec.Mounts = append(spec.Mounts, m)
			l.checkServer(spec, service, kind, n, m)
		}
	}
}

var fileSystemID = pattern.New(`^fs-[0-9a-f]{8,}$`)

// checkServer reports an EFS file system that is named by its ID, as Convox allows. Nodes cannot resolve that.
func (l *Loader) checkServer(spec *api.ServiceSpec, service *tree.Node, kind string, n *tree.Node, m api.Mount) {
	server, _, _ := strings.Cut(m.Share, ":")
	if kind == "awsEfs" && fileSystemID.MatchString(server) && l.FileSystems[server] == "" {
		o := obstacle{n.Path + " names a file system by its ID, which is no host name", nameTheServer}
		l.report(n, o, lists(l.deployedAs(spec.Name, service).node, kind, n))
	}
}

var fileServers = []string{"nfs", "awsEfs", "azureFiles"}

// share reads the directory of an NFS server. Without a volumeHandle, it is the one with the same ID among others.
func (l *Loader) share(n *tree.Node, kind string, others []api.Mount) (m api.Mount, ok bool) {
	if n == nil {
		return m, false
	}
	m = directory(n)
	m.ReadOnly = n.Get("readOnly").Flag(n.Get("accessMode").String("") == "ReadOnlyMany")
	server, dir, named := n.Get("server").String(""), n.Get("path").String(""), kind == "nfs"
	if !named {
		server, dir, named = strings.Cut(n.Get("volumeHandle").String(""), ":/")
		dir = "/" + dir
	}
	same := slices.IndexFunc(others, func(o api.Mount) bool { return o.ID == m.ID && o.Share != "" })
	second := slices.IndexFunc(others, func(o api.Mount) bool {
		return o.ID == m.ID && o.Share != "" && o.Share != others[same].Share
	})
	switch {
	case !named && second >= 0:
		l.Problem(n, "%s can be two directories of the service, %s and %s: both have this id", n.Path, others[same].Share,
			others[second].Share).Hint("give each an id of its own, or write volumeHandle: SERVER:/DIRECTORY")
	case !named && same >= 0:
		m.Share = others[same].Share
		return m, true
	case !named: // it asks for a volume
	case !isServer(server) || !values.CleanAbs(dir):
		l.Problem(n, "%s must name an NFS server, by a host name or an IPv4 address, and an absolute directory there",
			n.Path).
			Hint("write it as {nfs: {server: files.example.org, path: /exports/shop, mountPath: /data}}")
	default:
		m.Share = server + ":" + dir
		return m, true
	}
	return m, false
}

func isServer(host string) bool {
	if addr, err := netip.ParseAddr(host); err == nil {
		return addr.Is4()
	}
	return !strings.HasPrefix(host, "*") && values.Host(host)
}
