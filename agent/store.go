package agent

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"time"

	"go.etcd.io/bbolt"

	"slipway/api"
)

// The layout of the store:
//
//	node       → id            the node's identity, created once
//	node       → proof         the secret with which it joins again, created once
//	node       → cluster       the rack that the node belongs to
//	node       → migrated      how many migrations have run, see migrate.go
//	node       → disk          disk{size of the file system, the rack's share of it}
//	processes  → <process ID>  record{Assignment without secrets, Local, encrypted secrets}
//	routes     → table         the newest route table
//	routes     → names         the newest addresses for DNS, as JSON
var (
	bucketNode      = []byte("node")
	bucketProcesses = []byte("processes")
	bucketRoutes    = []byte("routes")
)

// storeFile is the name of the store in the directory of the node.
const storeFile = "agent.db"

// store holds what an agent needs after a restart.
type store struct {
	db      *bbolt.DB
	secrets sealer
}

// record is one process in the store.
type record struct {
	Assignment api.Assignment `json:"assignment"`
	Local      Local          `json:"local"`
	// Sealed has the secrets of a copy that may be restarted in place.
	Sealed []byte `json:"sealed,omitempty"`
}

// batchDelay is how long a write waits for others to share its fsync.
const batchDelay = 500 * time.Microsecond

// openStore opens or creates the store in dir, and migrates it. A second agent on the same directory gets an error
// instead of waiting.
func openStore(dir string) (*store, error) {
	path := filepath.Join(dir, storeFile)
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{Timeout: 2 * time.Second, NoFreelistSync: true})
	if err != nil {
		return nil, api.Errorf(api.CodeConflict, "open agent store %s: %w; is another agent running with this directory?",
			path, err)
	}
	db.MaxBatchDelay = batchDelay
	err = db.Update(func(tx *bbolt.Tx) error {
		for _, b := range [][]byte{bucketNode, bucketProcesses, bucketRoutes} {
			if _, err := tx.CreateBucketIfNotExists(b); err != nil {
				return fmt.Errorf("create bucket %s: %w", b, err)
			}
		}
		return migrate(tx)
	})
	if err != nil {
		db.Close()
		return nil, err
	}
	return &store{db: db, secrets: sealer{path: filepath.Join(dir, secretsKeyFile)}}, nil
}

func (s *store) close() error { return s.db.Close() }

// nodeID returns the identity of the node, which mint creates on first use.
func (s *store) nodeID(mint func() api.NodeID) (id api.NodeID, err error) {
	err = s.db.Update(func(tx *bbolt.Tx) error {
		b := tx.Bucket(bucketNode)
		if v := b.Get([]byte("id")); v != nil {
			id = api.NodeID(v)
			return nil
		}
		id = mint()
		return b.Put([]byte("id"), []byte(id))
	})
	if err != nil {
		return "", fmt.Errorf("node identity: %w", err)
	}
	return id, nil
}

// proof returns the secret of the node, and creates it on first use.
func (s *store) proof() (proof string, err error) {
	err = s.db.Update(func(tx *bbolt.Tx) error {
		b := tx.Bucket(bucketNode)
		if proof = string(b.Get([]byte("proof"))); proof != "" {
			return nil
		}
		proof = rand.Text()
		return b.Put([]byte("proof"), []byte(proof))
	})
	if err != nil {
		return "", fmt.Errorf("secret of the node: %w", err)
	}
	return proof, nil
}

// StoredNode returns the ID of the node whose agent has run in a directory, and the secret with which it joins again.
// Both are "" if none has. The agent must not run.
func StoredNode(dir string) (id api.NodeID, proof string, err error) {
	if _, err := os.Stat(filepath.Join(dir, storeFile)); errors.Is(err, fs.ErrNotExist) {
		return "", "", nil
	}
	s, err := openStore(dir)
	if err != nil {
		return "", "", err
	}
	defer s.close()
	err = s.db.View(func(tx *bbolt.Tx) error {
		id = api.NodeID(tx.Bucket(bucketNode).Get([]byte("id")))
		return nil
	})
	if err != nil || id == "" {
		return "", "", err
	}
	proof, err = s.proof()
	return id, proof, err
}

// cluster returns the ID of the rack that the node belongs to. If none is stored, it stores and returns id.
func (s *store) cluster(id string) (known string, err error) {
	err = s.db.View(func(tx *bbolt.Tx) error { // a node whose disk takes no writes must still get a session
		known = string(tx.Bucket(bucketNode).Get([]byte("cluster")))
		return nil
	})
	if err == nil && known != "" {
		return known, nil
	}
	err = s.db.Update(func(tx *bbolt.Tx) error {
		b := tx.Bucket(bucketNode)
		if v := b.Get([]byte("cluster")); v != nil {
			known = string(v)
			return nil
		}
		known = id
		return b.Put([]byte("cluster"), []byte(id))
	})
	if err != nil {
		return "", fmt.Errorf("rack of the node: %w", err)
	}
	return known, nil
}

// disk is the stored size and capacity of the node's file system.
type disk struct {
	Total    api.Bytes `json:"total"`
	Capacity api.Bytes `json:"capacity"`
}

// disk returns how much of a file system the rack may use: what was free when the node first ran. Images, logs and
// volumes of the rack use that space later, and must not count twice. The capacity changes with the size of the file
// system, and grows when more than the capacity is free.
func (s *store) disk(total, free api.Bytes) (capacity api.Bytes, err error) {
	err = s.db.Update(func(tx *bbolt.Tx) error {
		b := tx.Bucket(bucketNode)
		d := disk{Total: total, Capacity: free}
		if doc := b.Get([]byte("disk")); doc != nil {
			var was disk
			if err := json.Unmarshal(doc, &was); err != nil {
				return err
			}
			d.Capacity = min(max(was.Capacity+total-was.Total, free), total)
		}
		capacity = d.Capacity
		doc, err := json.Marshal(d)
		if err != nil {
			return err
		}
		return b.Put([]byte("disk"), doc)
	})
	if err != nil {
		return 0, fmt.Errorf("disk of the node: %w", err)
	}
	return capacity, nil
}

// save stores a process. Its secrets are left out, unless it may be restarted in place: then they are encrypted.
func (s *store) save(id api.ProcessID, a *api.Assignment, l Local) error {
	plain := a.WithSecretsOf(&api.Assignment{})
	if plain.Build != nil {
		build := *plain.Build
		build.Args, build.Inputs, build.Options.Args, build.Registries = nil, nil, nil, nil
		plain.Build = &build
	}
	r := record{Assignment: plain, Local: l}
	var unsealed error // the rest is saved anyway
	if restartable(a, l) {
		r.Sealed, unsealed = s.secrets.seal(a)
	}
	doc, err := json.Marshal(r)
	if err != nil {
		return fmt.Errorf("save process %s: %w", id, err)
	}
	err = s.db.Batch(func(tx *bbolt.Tx) error { return tx.Bucket(bucketProcesses).Put([]byte(id), doc) })
	if err := errors.Join(err, unsealed); err != nil {
		return fmt.Errorf("save process %s: %w", id, err)
	}
	return nil
}

// forget removes a process.
func (s *store) forget(id api.ProcessID) error {
	err := s.db.Batch(func(tx *bbolt.Tx) error { return tx.Bucket(bucketProcesses).Delete([]byte(id)) })
	if err != nil {
		return fmt.Errorf("forget process %s: %w", id, err)
	}
	return nil
}

// processes returns every stored process.
func (s *store) processes() (map[api.ProcessID]record, error) {
	out := map[api.ProcessID]record{}
	err := s.db.View(func(tx *bbolt.Tx) error {
		return tx.Bucket(bucketProcesses).ForEach(func(k, v []byte) error {
			var r record
			if err := json.Unmarshal(v, &r); err != nil {
				return fmt.Errorf("process %s: %w", k, err)
			}
			out[api.ProcessID(k)] = r
			return nil
		})
	})
	if err != nil {
		return nil, fmt.Errorf("read agent store: %w", err)
	}
	return out, nil
}

// saveRoutes stores the newest route table, for a start without servers.
func (s *store) saveRoutes(table []byte) error {
	err := s.db.Update(func(tx *bbolt.Tx) error { return tx.Bucket(bucketRoutes).Put([]byte("table"), table) })
	if err != nil {
		return fmt.Errorf("save routes: %w", err)
	}
	return nil
}

// routes returns the stored route table, nil when there is none.
func (s *store) routes() (table []byte, err error) {
	err = s.db.View(func(tx *bbolt.Tx) error {
		if v := tx.Bucket(bucketRoutes).Get([]byte("table")); v != nil {
			table = append([]byte(nil), v...)
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("read routes: %w", err)
	}
	return table, nil
}

// saveNames stores the newest addresses of services, for a start without servers.
func (s *store) saveNames(names map[string][]netip.AddrPort) error {
	doc, err := json.Marshal(names)
	if err != nil {
		return fmt.Errorf("save names: %w", err)
	}
	if err := s.db.Update(func(tx *bbolt.Tx) error {
		return tx.Bucket(bucketRoutes).Put([]byte("names"), doc)
	}); err != nil {
		return fmt.Errorf("save names: %w", err)
	}
	return nil
}

// names returns the stored addresses of services, nil when there are none.
func (s *store) names() (names map[string][]netip.AddrPort, err error) {
	err = s.db.View(func(tx *bbolt.Tx) error {
		if v := tx.Bucket(bucketRoutes).Get([]byte("names")); v != nil {
			return json.Unmarshal(v, &names)
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("read names: %w", err)
	}
	return names, nil
}
