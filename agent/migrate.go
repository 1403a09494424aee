package agent

import (
	"encoding/json"
	"fmt"
	"strconv"

	"go.etcd.io/bbolt"

	"slipway/api"
)

// migration converts a shape that an older version stored in the node's directory, so that no reader has to know it.
// The agent of the previous release must still be able to use the result, because a node can be downgraded.
type migration struct {
	name string
	run  func(tx *bbolt.Tx) error
}

// migrations run in order. The store records how many have run, so add new ones at the end, and never remove one.
var migrations = []migration{
	{"singletons need a lease", eachAssignment(markExclusive)},
	{"writers of a shared volume hold it", eachAssignment(holdSharedVolume)},
}

// keyMigrated, in bucketNode, has the number of migrations that have run.
var keyMigrated = []byte("migrated")

// migrate runs the migrations that the store has not had yet. They share one transaction with the record of their
// number, so a crash leaves either the old store or the new one.
func migrate(tx *bbolt.Tx) error {
	node := tx.Bucket(bucketNode)
	done, _ := strconv.ParseUint(string(node.Get(keyMigrated)), 10, 0) // 0 in a store from before the first migration
	if done >= uint64(len(migrations)) {
		return nil
	}
	for _, m := range migrations[done:] {
		if err := m.run(tx); err != nil {
			return fmt.Errorf("migrate the agent store (%s): %w", m.name, err)
		}
	}
	return node.Put(keyMigrated, []byte(strconv.Itoa(len(migrations))))
}

// eachAssignment returns a migration that converts the assignment of every stored process.
func eachAssignment(convert func(*api.Assignment)) func(*bbolt.Tx) error {
	return func(tx *bbolt.Tx) error {
		bucket, converted := tx.Bucket(bucketProcesses), map[string][]byte{}
		cursor := bucket.Cursor()
		for id, doc := cursor.First(); id != nil; id, doc = cursor.Next() {
			var r record
			err := json.Unmarshal(doc, &r)
			if err == nil {
				convert(&r.Assignment)
				converted[string(id)], err = json.Marshal(r)
			}
			if err != nil {
				return fmt.Errorf("process %s: %w", id, err)
			}
		}
		for id, doc := range converted { // a bucket must not change during an iteration
			if err := bucket.Put([]byte(id), doc); err != nil {
				return fmt.Errorf("process %s: %w", id, err)
			}
		}
		return nil
	}
}

// markExclusive marks the singletons that servers assigned before there were leases. Without the mark, the node would
// restart one in place while it may have a successor elsewhere.
func markExclusive(a *api.Assignment) {
	s := &a.Spec
	if a.Kind == api.KindService && s.Singleton && !s.NoLease && !s.Agent && s.Resource == "" && !s.Pinned() {
		a.Exclusive = true
	}
}

// holdSharedVolume makes a successor wait for a copy that writes to the same volume. Old servers did not say whether a
// copy must have its volume alone, so every such copy is treated as if it must.
func holdSharedVolume(a *api.Assignment) {
	if a.Spec.WritesSharedVolume() {
		a.Spec.Singleton = true
	}
}
