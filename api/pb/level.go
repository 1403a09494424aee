package pb

import (
	"google.golang.org/grpc/metadata"

	"slipway/api"
)

// LevelKey is the metadata in which clients and servers state their api.Level.
//
//	level  release  change
//	14     0.5.0    refused, like all levels below it
//	15     0.6.0    its clients and servers send no LevelKey, and are accepted
//	16     0.7.0    clients and servers send LevelKey
//
//	program  states its level in                                  checked by
//	client   LevelKey of every call                               server/level.go
//	server   LevelKey in the header of every unary reply          api/client/level.go, agent/level.go
//	server   api.Server.Formats.Newest, when it joins             server/machines.go
//	agent    the node attribute api.AttributeLevel, in Register   server/dispatch/outdated.go
//
// The level is the only version number in the protocol. A rack's data format uses the same numbers, but it rises only
// when the upgrade is finished.
const LevelKey = "slipway-level"

// StatedLevel returns the level in the metadata of a call or a reply, and whether there is one.
func StatedLevel(md metadata.MD) (level api.Level, stated bool) {
	values := md.Get(LevelKey)
	if len(values) == 0 {
		return 0, false
	}
	return api.ParseLevel(values[0]), true
}
