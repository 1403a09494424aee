package agent

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"time"

	"go.etcd.io/bbolt"

	"slipway/internal/damage"
)

// rebuiltFiles are the JSON files in a node's directory that the agent can do without: it gets their content from the
// servers, or counts anew. The firewall's table is not among them, because a damaged one closes all apps until a server
// answers, and a missing one would open them.
var rebuiltFiles = []string{subnetFile, "resolvers.json", "logs.json", "addresses.json", "peers.json", "calls.json"}

// RepairFiles sets aside the damaged files in a node's directory, so that the agent creates new ones. Call it before
// anything else uses the directory. It never touches volumes.
func RepairFiles(dir string, repairs *damage.Repairs) error {
	store := filepath.Join(dir, storeFile)
	if damage.InUse(store) {
		return nil // openStore reports the other agent
	}
	err := errors.Join(repairs.Discard(checkStore(store)),
		repairs.Discard(damage.CheckKey(filepath.Join(dir, secretsKeyFile))))
	for _, name := range rebuiltFiles {
		err = errors.Join(err, repairs.Discard(damage.CheckJSON(filepath.Join(dir, name))))
	}
	return err
}

// checkStore checks the structure of the store, and then its records, for which bbolt has no checksums.
func checkStore(path string) error {
	if info, err := os.Stat(path); err != nil || info.Size() == 0 {
		return nil // openStore creates the file, or reports the error
	}
	if err := damage.CheckBolt(path); err != nil {
		return err
	}
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{ReadOnly: true, Timeout: time.Second})
	if err != nil {
		return nil // as above
	}
	defer db.Close()
	return db.View(func(tx *bbolt.Tx) error {
		return tx.ForEach(func(name []byte, b *bbolt.Bucket) error {
			if b == nil {
				return damage.Errorf(path, "%q is not a bucket", name)
			}
			hasJSON := string(name) == string(bucketProcesses) || string(name) == string(bucketRoutes)
			return b.ForEach(func(k, v []byte) error {
				if (hasJSON || string(k) == "disk") && len(v) > 0 && !json.Valid(v) {
					return damage.Errorf(path, "the record %q is invalid", k)
				}
				return nil
			})
		})
	})
}
