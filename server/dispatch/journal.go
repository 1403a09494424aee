package dispatch

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"

	"slipway/api/pb"
)

// journal records the recent changes of a table that many agents have copies of. An agent with an older copy gets only
// the difference.
type journal[K comparable] struct {
	at     uint64 // number of the last change; 0 if the table was never filled
	digest digest // of the current content
	recent []K    // keys of the last changes, oldest first; the last one is change number at
}

// changeNumber returns the number of the last change if d is the digest of the current table, else 0.
func (j *journal[K]) changeNumber(d digest) uint64 {
	if d == 0 || d != j.digest {
		return 0
	}
	return j.at
}

// digest identifies the content of a table, in whatever order it was filled: the sum of the first eight bytes of the
// SHA-256 of each record.
type digest uint64

func (d *digest) add(record ...[]byte)  { *d += hash(record) }
func (d *digest) take(record ...[]byte) { *d -= hash(record) }

// hash hashes a list of texts. Each has its length in front, so that different lists have different input.
func hash(record [][]byte) digest {
	h := sha256.New()
	for _, part := range record {
		h.Write(binary.BigEndian.AppendUint32(nil, uint32(len(part))))
		h.Write(part)
	}
	return digest(binary.BigEndian.Uint64(h.Sum(nil)))
}

// recentMax is how many changes a journal keeps at least, before it forgets older ones.
const recentMax = 1 << 15

func (j *journal[K]) note(k K) {
	j.at++
	if len(j.recent) == 2*recentMax {
		j.recent = append(j.recent[:0], j.recent[recentMax:]...)
	}
	j.recent = append(j.recent, k)
}

// fill starts a journal with the current table. Older copies cannot be updated, and are replaced by the whole table.
func (j *journal[K]) fill() {
	j.at++
	j.recent = nil
}

// since returns the keys that changed after change number at, each once and in order. It returns false if these
// changes are not known any more, or are so many that the whole table costs less.
func (j *journal[K]) since(at uint64, all int, compare func(a, b K) int) ([]K, bool) {
	n := j.at - at
	if at == 0 || at > j.at || n > uint64(len(j.recent)) {
		return nil, false
	}
	keys := slices.Clone(j.recent[uint64(len(j.recent))-n:])
	slices.SortFunc(keys, compare)
	keys = slices.Compact(keys)
	return keys, len(keys) <= all/2+1
}

// peers are the nodes that other nodes may reach, by ID.
type peers struct {
	journal[string]
	all map[string]*pb.Peer
}

// put stores a node.
func (p *peers) put(id string, peer *pb.Peer) {
	if p.all == nil {
		p.all = map[string]*pb.Peer{}
	}
	if old := p.all[id]; old != nil {
		p.digest.take(record(old)...)
	}
	p.digest.add(record(peer)...)
	p.all[id] = peer
	p.note(id)
}

func record(p *pb.Peer) [][]byte {
	fields := [][]byte{[]byte(p.Node), []byte(p.Addr), []byte(p.Subnet)}
	if p.Encryption != "" {
		fields = append(fields, []byte(p.Encryption), p.Wireguard, strconv.AppendBool(nil, p.Down))
	}
	if p.Silent {
		fields = append(fields, []byte("silent"))
	}
	return fields
}

// samePeer reports whether a peer is as it was. old may be nil.
func samePeer(old, now *pb.Peer) bool {
	return old != nil && slices.EqualFunc(record(old), record(now), bytes.Equal)
}

// drop removes a node, if it is there.
func (p *peers) drop(id string) {
	if old := p.all[id]; old != nil {
		p.digest.take(record(old)...)
		delete(p.all, id)
		p.note(id)
	}
}

// changes returns what changed after change number at. It returns false if that is not known or costs more than the
// whole.
func (p *peers) changes(at uint64) (*pb.Peers, bool) {
	ids, ok := p.since(at, len(p.all), strings.Compare)
	return p.message(ids, true), ok
}

// whole returns all peers.
func (p *peers) whole() *pb.Peers { return p.message(slices.Sorted(maps.Keys(p.all)), false) }

func (p *peers) message(ids []string, change bool) *pb.Peers {
	list := &pb.PeerList{}
	for _, id := range ids {
		peer := p.all[id]
		if peer == nil {
			peer = &pb.Peer{Node: id}
		}
		list.Peer = append(list.Peer, peer)
	}
	b, _ := proto.Marshal(list) // fails only for text that is not UTF-8, which no record has
	return &pb.Peers{Change: change, List: b, Digest: uint64(p.digest)}
}

// names are the endpoints of services, sorted, by "service.app".
type names struct {
	journal[nameEndpoint]
	all  map[string][]netip.AddrPort
	size int // of all lists together
}

// nameEndpoint is an endpoint of a name.
type nameEndpoint struct {
	name string
	at   netip.AddrPort
}

func (l nameEndpoint) compare(m nameEndpoint) int {
	return cmp.Or(strings.Compare(l.name, m.name), l.at.Compare(m.at))
}

// set stores the endpoints of a name, which must be sorted.
func (n *names) set(name string, now []netip.AddrPort) {
	was := n.all[name]
	n.size += len(now) - len(was)
	for i, j := 0, 0; i < len(was) || j < len(now); {
		switch {
		case j == len(now) || i < len(was) && was[i].Compare(now[j]) < 0:
			n.digest.take([]byte(name), pb.PackEndpoints(was[i:i+1]))
			n.note(nameEndpoint{name, was[i]})
			i++
		case i == len(was) || was[i] != now[j]:
			n.digest.add([]byte(name), pb.PackEndpoints(now[j:j+1]))
			n.note(nameEndpoint{name, now[j]})
			j++
		default:
			i, j = i+1, j+1
		}
	}
	if len(now) == 0 {
		delete(n.all, name)
		return
	}
	if n.all == nil {
		n.all = map[string][]netip.AddrPort{}
	}
	n.all[name] = now
}

// changes returns what changed after change number at. It returns false if that is not known or costs more than the
// whole.
func (n *names) changes(at uint64) (*pb.Names, bool) {
	list, ok := n.since(at, n.size, nameEndpoint.compare)
	out := &pb.Names{Change: true, Digest: uint64(n.digest)}
	for len(list) > 0 {
		name := list[0].name
		var added, removed []netip.AddrPort
		for ; len(list) > 0 && list[0].name == name; list = list[1:] {
			if _, is := slices.BinarySearchFunc(n.all[name], list[0].at, netip.AddrPort.Compare); is {
				added = append(added, list[0].at)
			} else {
				removed = append(removed, list[0].at)
			}
		}
		out.Name = append(out.Name, &pb.Name{Name: name, Added: pb.PackEndpoints(added), Removed: pb.PackEndpoints(removed)})
	}
	return out, ok
}

// whole returns all names.
func (n *names) whole() *pb.Names {
	out := &pb.Names{Digest: uint64(n.digest)}
	for _, name := range slices.Sorted(maps.Keys(n.all)) {
		out.Name = append(out.Name, &pb.Name{Name: name, Added: pb.PackEndpoints(n.all[name])})
	}
	return out
}
