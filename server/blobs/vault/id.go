package vault

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"hash/fnv"
	"io/fs"
	"strings"
	"time"
	"unicode"

	"slipway/api"
)

// version orders the changes of the vault.
type version struct {
	Term  uint64 // of the leader
	Stamp int64  // its clock, in ns since 1970
}

func (v version) compare(o version) int {
	return cmp.Or(cmp.Compare(v.Term, o.Term), cmp.Compare(v.Stamp, o.Stamp))
}

func (v version) time() time.Time { return time.Unix(0, v.Stamp) }

// id identifies one content of a name. A name can be used again after its removal.
type id struct {
	Name    string
	Version version
	Size    int64 // encrypted
}

// sealedAs returns what the encryption binds the content to.
func (i id) sealedAs() string {
	return fmt.Sprintf("vault/%s@%d-%d", i.Name, i.Version.Term, i.Version.Stamp)
}

// String returns the name of the content on the disk and in the bucket.
func (i id) String() string {
	return fmt.Sprintf("%s@%d-%d-%d", i.Name, i.Version.Term, i.Version.Stamp, i.Size)
}

// parseID reads what String returned.
func parseID(text string) (i id, ok bool) {
	at := strings.LastIndexByte(text, '@')
	if at < 0 {
		return id{}, false
	}
	i.Name = text[:at]
	_, err := fmt.Sscanf(text[at+1:], "%d-%d-%d", &i.Version.Term, &i.Version.Stamp, &i.Size)
	return i, err == nil && i.Size >= 0 && checkName(i.Name) == nil && i.String() == text
}

// The limits of a name and of its parts leave room for the version, and for the folder in the bucket.
const nameMax, partMax = 700, 180

// checkName returns an error unless a name stays inside the vault, and fits on a disk and in a bucket.
func checkName(name string) error {
	valid := fs.ValidPath(name) && len(name) <= nameMax && !strings.ContainsFunc(name, unicode.IsControl)
	for part := range strings.SplitSeq(name, "/") {
		valid = valid && len(part) <= partMax && part[0] != '.'
	}
	if !valid {
		return api.Errorf(api.CodeInvalid, "%.200q is no name for a file of the vault", name)
	}
	return nil
}

// entry is the newest change of a name.
type entry struct {
	id
	Removed bool
	Evicted bool // no server keeps the content; see Evict
	held    bool // this server has the content
}

// The endings of the markers on the disk. That of a wanted file is empty, or has a content that did not pass a check.
const wantedEnd, removedEnd, evictedEnd = ".wanted", ".removed", ".evicted"

// path returns the file of an entry, relative to the vault.
func (e entry) path() string {
	switch {
	case e.Removed:
		return e.id.String() + removedEnd
	case e.Evicted:
		return e.id.String() + evictedEnd
	case !e.held:
		return e.id.String() + wantedEnd
	}
	return e.id.String()
}

// parseEntry reads what path returned.
func parseEntry(path string) (e entry, ok bool) {
	path, e.Removed = strings.CutSuffix(path, removedEnd)
	wanted := false
	if !e.Removed {
		path, e.Evicted = strings.CutSuffix(path, evictedEnd)
	}
	if !e.Removed && !e.Evicted {
		path, wanted = strings.CutSuffix(path, wantedEnd)
	}
	e.held = !wanted && !e.Removed && !e.Evicted
	e.id, ok = parseID(path)
	return e, ok
}

// shards is into how many parts the index is divided, so that servers send each other only those that differ.
const shards = 256

func hashOf(name string) uint32 { return crc32.ChecksumIEEE([]byte(name)) }

func shardOf(name string) int { return int(hashOf(name) % shards) }

// sum returns the part of an entry in the checksum of its shard.
func (e entry) sum() uint64 {
	h := fnv.New64a()
	fmt.Fprint(h, e.Removed, e.id.String())
	if e.Evicted {
		fmt.Fprint(h, evictedEnd)
	}
	return h.Sum64()
}
