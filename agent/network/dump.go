package network

import (
	"errors"
	"fmt"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// dumpTries limits the retries on a node whose lists always change.
const dumpTries = 20

// dump gets a list from the kernel. If it changed meanwhile, it may be incomplete, and dump retries: otherwise the
// caller could add what already exists, or keep what should be removed.
func dump[T any](list func() (T, error)) (out T, err error) {
	for range dumpTries {
		if out, err = list(); !errors.Is(err, netlink.ErrDumpInterrupted) {
			break
		}
	}
	return out, err
}

func links() ([]netlink.Link, error) { return dump(netlink.LinkList) }

// addresses returns the IPv4 addresses of a link, or of all links for nil.
func addresses(link netlink.Link) ([]netlink.Addr, error) {
	return dump(func() ([]netlink.Addr, error) { return netlink.AddrList(link, netlink.FAMILY_V4) })
}

// neighbours returns the neighbour entries of a link and family.
func neighbours(link, family int) ([]netlink.Neigh, error) {
	return dump(func() ([]netlink.Neigh, error) { return netlink.NeighList(link, family) })
}

// Flows returns the IPv4 entries of the conntrack table.
func Flows() ([]*netlink.ConntrackFlow, error) {
	flows, err := dump(func() ([]*netlink.ConntrackFlow, error) {
		return netlink.ConntrackTableList(netlink.ConntrackTable, unix.AF_INET)
	})
	if err != nil {
		return nil, fmt.Errorf("list the open connections: %w", err)
	}
	return flows, nil
}

// deleteFlows deletes the conntrack entries that match.
func deleteFlows(flows netlink.CustomConntrackFilter) error {
	_, err := dump(func() (uint, error) {
		return netlink.ConntrackDeleteFilters(netlink.ConntrackTable, unix.AF_INET, flows)
	})
	return err
}
