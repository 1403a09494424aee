package scheduler

import "slipway/api"

// A node whose disk is nearly full gets no new processes. The exceptions are those that have no other place: copies
// and one-offs whose volume is there, copies of services that run on every node, and the successor of a copy that ran
// there, if no other node takes it. Without the last one, a reboot would end all apps of a rack of one machine.
// Such a rack also needs to try and restore backups, so these may use the free space beside their database.
//
// If all nodes of a pool are nearly full and it cannot grow, waiting cannot help. They then take any process for as
// long as they have real space left, so that users can still roll back, clean up with a one-off, or deploy a fix.

// diskFull is the refusal of such a node. It is the last one that is checked, so the node suits in all other ways.
var diskFull = refusal{badStatus, "short of free disk space"}

// suitsButForDisk reports whether a node can take a copy that has no other place, although it may be short of
// disk space or sick.
func (sh *shape) suitsButForDisk(i int32) bool {
	why := sh.nodeResults[i].why
	return why == candidate || why >= 0 && sh.causes[why] == diskFull || sh.isLastChoice(i)
}

// minds reports whether the disk of a node is too full for the copies of a request.
func (s *search) minds(i int32) bool {
	return s.c.table[i].diskFull && s.q.volumeNode != s.c.ids[i] && !s.q.spec.Agent && !s.usesLastSpace(i)
}

// usesLastSpace reports whether a request may use what is left on a nearly full node.
func (s *search) usesLastSpace(i int32) bool {
	n := s.c.nodes[i]
	return s.q.urgent > 0 && s.c.table[i].diskFull && n != nil && !n.DiskAtLeast(api.DiskFull) &&
		n.Disk.Free > s.q.ask.Disk && !s.hasDiskSpace(n.Pool) && (s.q.state == nil || !s.q.state.CanGrow(n.Pool))
}

// hasDiskSpace reports whether a pool has a ready node that is not nearly full.
func (s *search) hasDiskSpace(pool api.PoolName) bool {
	if s.spacious == nil {
		s.spacious = map[api.PoolName]bool{}
		for i, n := range s.c.nodes {
			if n != nil && s.c.table[i].status == ready && !s.c.table[i].diskFull {
				s.spacious[n.Pool] = true
			}
		}
	}
	return s.spacious[pool]
}

// isLastResort reports whether a sick or nearly full node may take a process that no healthy node takes.
func (s *search) isLastResort(i int32) bool {
	return s.sh.isLastChoice(i) || s.usesLastSpace(i) && s.sh.suitsButForDisk(i)
}

// isNearlyFull reports whether the disk of a node is nearly full.
func (c *Cluster) isNearlyFull(node api.NodeID) bool {
	i, ok := c.index[node]
	return ok && c.table[i].diskFull
}

// predecessor returns the copy whose place a new one takes; nil for none. That is the last one of its slot. If the
// service has no live copy, because a singleton has stopped for a new release, it is the last one that ran.
func (d *diff) predecessor(h slotHistory) *api.Process {
	if h.last != nil || d.alive > 0 {
		return h.last
	}
	var last *api.Process
	for _, p := range d.all {
		if last == nil || p.Observed.Started.After(last.Observed.Started) {
			last = p
		}
	}
	return last
}

// nextInPlace returns the node on which a copy ran, if only its disk speaks against it. It is for a search that has
// found no other node.
func (s *search) nextInPlace(last *api.Process, salt int) (int32, *api.Grant, bool) {
	if last == nil || last.Observed.Started.IsZero() || s.q.volumeNode != "" || s.q.urgent <= 0 {
		return 0, nil, false
	}
	return s.nextDespiteDisk(last.Node, salt)
}

// nextBesideData returns the node of a database for a separate one, if its disk is nearly full but has the space that
// is asked for. It is for a search that has found no other node.
func (s *search) nextBesideData(home api.NodeID) (int32, *api.Grant, bool) {
	i, ok := s.c.index[home]
	if !ok || !s.c.table[i].diskFull || s.c.nodes[i] == nil || s.c.nodes[i].Disk.Free <= s.q.ask.Disk {
		return 0, nil, false
	}
	return s.nextDespiteDisk(home, 0)
}

// nextDespiteDisk returns a node if only its disk speaks against it.
func (s *search) nextDespiteDisk(node api.NodeID, salt int) (int32, *api.Grant, bool) {
	i, ok := s.c.index[node]
	if !ok || !s.c.table[i].diskFull || !s.sh.suitsButForDisk(i) || s.serviceRefusal(i) != (refusal{}) {
		return 0, nil, false
	}
	s.mark(i)
	return i, s.place(i, salt), true
}
