package state

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"strconv"

	"slipway/api"
	"slipway/raftstore/state/table"
)

// A snapshot is a header line, then one line for each record, table by table in key order, each {"t": table, "k": key,
// "v": record} in JSON. Go writes maps with sorted keys, so equal states have equal bytes. Indexes are left out and
// rebuilt. The format in the header is that of the rack.
type snapshotHeader struct {
	Format        uint32 `json:"format"`
	Index         uint64 `json:"index"`
	RoutesVersion uint64 `json:"routes_version"`
	Sequence      uint64 `json:"sequence,omitzero"`
	Rack          Rack   `json:"rack"`
}

type snapshotRecord struct {
	Table string          `json:"t"`
	Key   string          `json:"k,omitempty"`
	Value json.RawMessage `json:"v"`
}

// Encode writes the snapshot of the view.
func (v *View) Encode(w io.Writer) error {
	b := bufio.NewWriterSize(w, 256<<10)
	enc := json.NewEncoder(b)
	h := snapshotHeader{
		Format: v.format, Index: v.index, RoutesVersion: v.routesVersion, Sequence: v.sequence, Rack: v.rack,
	}
	if err := enc.Encode(h); err != nil {
		return fmt.Errorf("encode snapshot header: %w", err)
	}
	c := &change{View: *v}
	for _, t := range c.stored() {
		if err := t.encode(enc); err != nil {
			return err
		}
	}
	if err := b.Flush(); err != nil {
		return fmt.Errorf("encode snapshot: %w", err)
	}
	return nil
}

// stored is a table that snapshots contain.
type stored struct {
	name    string
	encode  func(*json.Encoder) error
	restore func(snapshotRecord) error
}

// stored lists the tables in the order of a snapshot.
func (c *change) stored() []stored {
	return []stored{
		indexed("app", c.apps, c.putApp),
		plain(c, "team", &c.teams),
		plain(c, "was_active", &c.wasActive),
		indexed("build", c.builds, c.saveBuild),
		{"release", c.encodeReleases, func(rec snapshotRecord) error { return restore(rec, c.saveRelease) }},
		indexed("deployment", c.deployments, c.saveDeployment),
		indexed("proposal", c.proposals, c.saveProposal),
		indexed("service", c.services, c.saveService),
		{"process", c.encodeProcesses, func(rec snapshotRecord) error { return restore(rec, c.saveProcess) }},
		indexed("node", c.nodes, c.saveNode),
		indexed("pool", c.pools, c.savePool),
		plain(c, "fleet", &c.fleets),
		indexed("cloud", c.clouds, c.saveCloud),
		plain(c, "routes", &c.routes),
		plain(c, "host", &c.hosts),
		plain(c, "domain", &c.domains),
		indexed("departed", c.deletedApps, c.saveDeletedApp),
		indexed("token", c.tokens, c.saveToken),
		plain(c, "pass", &c.passes),
		plain(c, "login_provider", &c.login),
		plain(c, "login_rule", &c.loginRules),
		plain(c, "person", &c.people),
		plain(c, "device_login", &c.devices),
		plain(c, "removed", &c.removed),
		plain(c, "server", &c.servers),
		plain(c, "authority", &c.authorities),
		plain(c, "holding", &c.holdings),
		plain(c, "registry", &c.registries),
		plain(c, "certificate", &c.certificates),
		plain(c, "challenge", &c.challenges),
		plain(c, "certifier", &c.certifier),
		plain(c, "dns_provider", &c.dnsProviders),
		plain(c, "dns_name", &c.dnsNames),
		plain(c, "floating", &c.floating),
		plain(c, "ticket_keys", &c.ticketKeys),
		plain(c, "git_host", &c.gitHosts),
		plain(c, "git_connection", &c.gitConnections),
		plain(c, "git_run", &c.gitRuns),
		plain(c, "pull", &c.pulls),
		plain(c, "drain", &c.drains),
		plain(c, "channel", &c.channels),
		plain(c, "incident", &c.incidents),
		plain(c, "outbox", &c.outbox),
		plain(c, "silence", &c.silences),
		plain(c, "firing", &c.firing),
		plain(c, "request", &c.requests),
		indexed("timer", c.timers, c.saveTimer),
		indexed("job", c.jobs, c.saveJob),
		plain(c, "queue", &c.queues),
		indexed("backup", c.backups, c.saveBackup),
		plain(c, "backup_store", &c.backupStore),
		plain(c, "recovery", &c.recovery),
		plain(c, "leftover", &c.leftovers),
		indexed("volume", c.volumes, c.saveVolume),
		plain(c, "clone", &c.clones),
		plain(c, "shared", &c.shared),
		events(c, "audit", &c.audit),
		events(c, "history", &c.history),
	}
}

// plain is a table without indexes.
func plain[V any](c *change, name string, t *table.Table[*V]) stored {
	return stored{name, encodeTable(name, *t), func(rec snapshotRecord) error {
		return restore(rec, func(v V) { put(c, t, rec.Key, &v) })
	}}
}

// indexed is a table whose records enter it and its indexes with a function.
func indexed[V any](name string, t table.Table[*V], enter func(V)) stored {
	return stored{name, encodeTable(name, t), func(rec snapshotRecord) error { return restore(rec, enter) }}
}

// events is a table whose keys are the numbers of events.
func events(c *change, name string, t *table.Table[*api.Event]) stored {
	return stored{name, encodeTable(name, *t), func(rec snapshotRecord) error {
		number, err := strconv.ParseUint(rec.Key, 16, 64)
		if err != nil {
			return err
		}
		c.lastEvent = max(c.lastEvent, number)
		return restore(rec, func(e api.Event) { put(c, t, rec.Key, &e) })
	}}
}

func encodeTable[V any](name string, t table.Table[V]) func(*json.Encoder) error {
	return func(enc *json.Encoder) error {
		for k, v := range table.All(t, "") {
			if err := encodeRecord(enc, name, k, v); err != nil {
				return err
			}
		}
		return nil
	}
}

func (v *View) encodeReleases(enc *json.Encoder) error {
	for id, r := range table.All(v.releases, "") {
		if err := encodeRecord(enc, "release", id, &r.Release); err != nil {
			return err
		}
	}
	return nil
}

func (v *View) encodeProcesses(enc *json.Encoder) error {
	for p := range v.Processes() {
		if err := encodeRecord(enc, "process", string(p.ID), p); err != nil {
			return err
		}
	}
	return nil
}

func encodeRecord(enc *json.Encoder, table, key string, v any) error {
	doc, err := json.Marshal(v)
	if err == nil {
		err = enc.Encode(snapshotRecord{Table: table, Key: key, Value: doc})
	}
	if err != nil {
		return fmt.Errorf("encode %s %q: %w", table, key, err)
	}
	return nil
}

// decodeView reads a snapshot. A newer format or an unknown table is an error, because a replica that skips records
// would diverge. Formats are those that the program reads.
func decodeView(r io.Reader, formats api.Formats) (*View, error) {
	dec := json.NewDecoder(bufio.NewReaderSize(r, 256<<10))
	var h snapshotHeader
	if err := dec.Decode(&h); err != nil {
		return nil, fmt.Errorf("decode snapshot header: %w", err)
	}
	if !formats.Reads(h.Format) {
		return nil, api.Errorf(api.CodeConflict,
			"the snapshot has format %d, this program reads formats %s; use the version of slipway that wrote it, or one after it", h.Format, formats)
	}
	c := &change{}
	c.beginView(newView(), h.Index, 1)
	c.rack, c.format = h.Rack, max(h.Format, startingFormat)
	tables := map[string]func(snapshotRecord) error{}
	for _, t := range c.stored() {
		tables[t.name] = t.restore
	}
	for {
		var rec snapshotRecord
		if err := dec.Decode(&rec); err == io.EOF {
			break
		} else if err != nil {
			return nil, fmt.Errorf("decode snapshot: %w", err)
		}
		enter, known := tables[rec.Table]
		if !known {
			return nil, fmt.Errorf("decode %s %q: unknown table", rec.Table, rec.Key)
		}
		if err := enter(rec); err != nil {
			return nil, fmt.Errorf("decode %s %q: %w", rec.Table, rec.Key, err)
		}
	}
	c.routesVersion, c.sequence = h.RoutesVersion, h.Sequence
	return &c.View, nil
}

func restore[V any](rec snapshotRecord, enter func(V)) error {
	var v V
	// An unknown field is an error: it would be missing from the next snapshot.
	dec := json.NewDecoder(bytes.NewReader(rec.Value))
	dec.DisallowUnknownFields()
	if err := dec.Decode(&v); err != nil {
		return err
	}
	enter(v)
	return nil
}
