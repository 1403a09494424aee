package recovery

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"regexp"
	"strconv"
	"time"

	"slipway/raftstore/state"
	"slipway/server/blobs/bucket"
)

// racksFolder has the small files of all racks, so that one list finds them.
const racksFolder = "_racks/"

// place is where a life has its files.
type place struct {
	client     *bucket.Client
	rack, life string
}

func (p place) states() bucket.Folder {
	return bucket.Folder{Client: p.client, Prefix: racksFolder + p.rack + "/" + p.life + "/"}
}

func (p place) data(kind string) bucket.Folder {
	return bucket.Folder{Client: p.client, Prefix: state.LifeFolder(p.rack, p.life)}.Below(kind)
}

func (p place) images() bucket.Folder { return p.data("images") }
func (p place) vault() bucket.Folder  { return p.data("vault") }

// VaultFolders returns where a bucket may have files of the vault of a rack.
func VaultFolders(v *state.View, client *bucket.Client) (all []bucket.Folder) {
	r := v.Recovery()
	for _, l := range append([]state.Life{r.Life}, r.Former...) {
		if l.ID != "" {
			all = append(all, place{client, v.Rack().ClusterID, l.ID}.vault())
		}
	}
	return all
}

// stored names a state in the bucket. The names of a life sort from old to new.
type stored struct {
	index uint64
	at    time.Time // in whole ms
	key   string    // the ID of the recovery key
}

func (s stored) String() string {
	return fmt.Sprintf("%020d-%d-%s.state", s.index, s.at.UnixMilli(), s.key)
}

var storedName = regexp.MustCompile(`^(\d{20})-([1-9]\d{0,14})-([0-9a-f]{8})\.state$`)

// parseStored reads what String returned.
func parseStored(name string) (stored, bool) {
	m := storedName.FindStringSubmatch(name)
	if m == nil {
		return stored{}, false
	}
	index, err := strconv.ParseUint(m[1], 10, 64)
	ms, _ := strconv.ParseInt(m[2], 10, 64) // it has at most 15 digits
	return stored{index, time.UnixMilli(ms).UTC(), m[3]}, err == nil
}

// markName is the file in which a life says that it goes on.
const markName = "life.json"

// mark is its content. Anybody with the bucket could write it, so it only helps to choose and to warn.
type mark struct {
	Rack  string    `json:"rack"` // the name
	Began time.Time `json:"began"`
	Seen  time.Time `json:"seen"`
	// Writer is random for each term of a leader.
	Writer string `json:"writer"`
}

// readMark returns the mark of a life. One that is missing or damaged is empty.
func (p place) readMark(ctx context.Context) (m mark, err error) {
	const sizeMax = 4 << 10
	r, err := p.states().Get(ctx, markName)
	if err != nil {
		return mark{}, err
	}
	defer r.Close()
	text, err := io.ReadAll(io.LimitReader(r, sizeMax))
	if err != nil && !spoiled(err) {
		return mark{}, err
	}
	if json.Unmarshal(text, &m) != nil {
		return mark{}, nil
	}
	return m, nil
}

func (p place) writeMark(ctx context.Context, m mark) error {
	text, err := json.Marshal(m)
	if err != nil {
		return err
	}
	return p.states().Put(ctx, markName, bytes.NewReader(text), int64(len(text)))
}
