package httpapi

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"slipway/api"
	"slipway/api/pb"
)

const nextCursorHeader = "Slipway-Next-Cursor"

// pagedLists are the lists that grow with use.
var pagedLists = []string{
	"ListApps", "ListDeleted", "ListBuilds", "ListReleases", "ListDeployments", "ListProposals", "ListOperations",
	"ListBackups", "ListAppBackups", "ListJobs", "ListProcesses", "ListDomains", "ListCertificates", "ListImages",
	"ListNodes", "ListTokens", "ListTeams",
}

// position has the fields that order the items of a paged list. Each type of item has some of them.
type position struct {
	Sequence uint64    `json:"sequence,omitzero"`
	Number   int       `json:"number,omitzero"` // of a release
	Created  time.Time `json:"created,omitzero"`
	ID       string    `json:"id,omitempty"`
	Name     string    `json:"name,omitempty"`
	Host     string    `json:"host,omitempty"`
	App      string    `json:"app,omitempty"`
}

// compare puts the newest item first.
func (p position) compare(q position) int {
	return cmp.Or(cmp.Compare(q.Sequence, p.Sequence), cmp.Compare(q.Number, p.Number), q.Created.Compare(p.Created),
		cmp.Compare(p.ID, q.ID), cmp.Compare(p.Name, q.Name), cmp.Compare(p.Host, q.Host), cmp.Compare(p.App, q.App))
}

func positionOf(item []byte) (p position, err error) {
	err = json.Unmarshal(item, &p)
	if p.ID != "" { // the other fields can change between two pages
		p = position{Sequence: p.Sequence, Number: p.Number, Created: p.Created, ID: p.ID}
	}
	return p, err
}

// cursor says where a page ended. It is a position and not an offset, so it stays valid when items come and go.
type cursor struct {
	Call  string   `json:"call"`
	After position `json:"after"`
	// Seen counts the items at exactly that position that were returned, such as the paths of one host name.
	Seen int `json:"seen"`
}

func parseCursor(call, text string) (*cursor, error) {
	var c cursor
	data, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil || json.Unmarshal(data, &c) != nil || c.Call != call || c.Seen < 1 {
		return nil, api.Errorf(api.CodeInvalid, "cursor must be the %s header of an earlier answer of %s",
			nextCursorHeader, call)
	}
	return &c, nil
}

// page returns at most limit items after a cursor, which is nil for the first page. next is "" for the last page.
func page(call string, items [][]byte, limit int, from *cursor) (part [][]byte, next string, err error) {
	type entry struct {
		position
		item []byte
	}
	entries := make([]entry, len(items))
	for i, item := range items {
		entries[i].item = item
		if entries[i].position, err = positionOf(item); err != nil {
			return nil, "", fmt.Errorf("page the answer of %s: %w", call, err)
		}
	}
	slices.SortStableFunc(entries, func(a, b entry) int { return a.compare(b.position) })
	at := cursor{Call: call}
	for _, e := range entries {
		if len(part) == limit {
			return part, base64.RawURLEncoding.EncodeToString(pb.Marshal(at)), nil
		}
		if e.compare(at.After) != 0 {
			at.After, at.Seen = e.position, 0
		}
		at.Seen++
		if from == nil || cmp.Or(e.compare(from.After), cmp.Compare(at.Seen, from.Seen)) > 0 {
			part = append(part, e.item)
		}
	}
	return part, "", nil
}

// keepPage cuts a list down to the page that the request asks for.
func (x *exchange) keepPage(list *pb.Documents) error {
	part, next, err := page(x.Name, list.GetJson(), x.options.limit, x.options.cursor)
	if next != "" {
		x.w.Header().Set(nextCursorHeader, next)
	}
	list.Json = part
	return err
}
