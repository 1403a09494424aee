// Package recovery keeps in the bucket all that the rack needs to come back, and brings it back from there.
//
// The bucket may have several racks, and several lives of each. A rack begins a new life when it is restored, and only
// reads the folders of others. So an old rack that is not dead, or a second restore, destroys and mixes nothing.
//
//	_racks/RACK/LIFE/life.json               the name of the rack, and when it last wrote; in plain text
//	_racks/RACK/LIFE/INDEX-TIME-KEY.state    the state and the keyring, encrypted to the recovery key
//	RACK/_LIFE/images/DIGEST                 the parts of images, encrypted with the key of the vault
//	RACK/_LIFE/vault/…                       see package vault
//	RACK/APP/…, RACK/_LIFE/dumps/APP/…       see package backups; the first is for racks that were never restored
//
// A state is stored after its images. The first state of a life also waits for the files of the vault, so that a life
// with a state needs no other. Rejected: lives that refer to the files of their ancestors, which these may remove.
//
// Keeper runs on the leader and writes all this (keeper.go). Find reads it on an empty machine, and prepares the data
// directory of a server (find.go, restore.go). That server then restores the databases and volumes (comeback.go).
package recovery
