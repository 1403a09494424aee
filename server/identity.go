package server

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"slipway/api"
	"slipway/api/machine"
	"slipway/api/pb"
	"slipway/raftstore"
	"slipway/raftstore/keyring"
	"slipway/raftstore/state"
	"slipway/server/auth"
	"slipway/server/cloud/kms"
)

// These are paths below the data directory: the identity of the server, and the CA of a new rack until the
// replicated state has it.
const (
	machineDir  = "machine"
	newCADir    = "new-authority"
	machineLife = 30 * 24 * time.Hour
)

// TrustFile is the file with the CAs of the rack, relative to the data directory. It is the file for "slipway
// login --ca".
const TrustFile = machineDir + "/" + machine.TrustFile

// openIdentity makes this server a member of its rack: it is one already, or it creates the rack, or it joins.
func openIdentity(ctx context.Context, cfg Config) (*machine.Identity, *keyring.Keyring, error) {
	dir := filepath.Join(cfg.Dir, machineDir)
	id, err := machine.Open(dir)
	switch {
	case err == nil:
		if err := checkState(cfg, id); err != nil {
			return nil, nil, err
		}
		keys, err := cfg.disk().Open(ctx, id.Name().Cluster)
		return id, keys, err
	case errors.Is(err, machine.ErrDamaged):
		return nil, nil, fmt.Errorf("%w; if the rack has other servers, remove this one, empty %s and join it again",
			err, cfg.Dir)
	case api.CodeOf(err) != api.CodeNotFound:
		return nil, nil, err
	case raftstore.HasState(raftDir(cfg)):
		return restoreIdentity(ctx, cfg, dir)
	case cfg.Bootstrap:
		if err := cfg.firstReachable(); err != nil {
			return nil, nil, err
		}
		rack := cfg.disk().Rack(newID())
		keys, err := cfg.disk().Create(ctx, rack)
		if err != nil {
			return nil, nil, err
		}
		id, err := createIdentity(cfg, dir, rack, keys)
		return id, keys, err
	case len(cfg.Join) > 0:
		return join(ctx, cfg, dir)
	}
	return nil, nil, api.Errorf(api.CodeNotFound,
		"%s holds no rack; make a new one with --bootstrap, or join one with --join HOST:PORT --token-file FILE", cfg.Dir)
}

func raftDir(cfg Config) string { return filepath.Join(cfg.Dir, "raft") }

// checkState returns an error if a server has an identity but has lost its state. It would start with an empty one:
// alone it would be another rack, and among others a voter that forgot its votes.
func checkState(cfg Config, id *machine.Identity) error {
	dir := raftDir(cfg)
	if raftstore.HasState(dir) {
		return nil
	}
	epoch, err := raftstore.Epoch(dir)
	if err != nil {
		return err
	}
	_, err = os.Stat(filepath.Join(cfg.Dir, newCADir))
	if began := epoch != "" || err == nil; began && !raftstore.HasSnapshots(dir) {
		return nil // an interrupted first start
	}
	if raftstore.HasSnapshots(dir) {
		return api.Errorf(api.CodeNotFound, "%s is missing; %s", filepath.Join(dir, raftstore.LogFile), logAdvice(cfg))
	}
	return api.Errorf(api.CodeNotFound,
		"%s is missing, and with it what this server knew of its rack; if others are left, run there: "+
			"slipway rack servers remove %s, and join again with an empty data directory; else restore a backup",
		filepath.Join(dir, raftstore.LogFile), id.Name().ID)
}

// createIdentity creates the CA of a new rack and the certificate of its first server. After a crash in between,
// the next start creates another CA, which is safe because nobody has seen the first.
func createIdentity(cfg Config, dir, rack string, keys *keyring.Keyring) (*machine.Identity, error) {
	ca, err := auth.NewCA(cfg.Rack, time.Now())
	if err != nil {
		return nil, err
	}
	if err := ca.Keep(filepath.Join(cfg.Dir, newCADir), keys); err != nil {
		return nil, err
	}
	name := machine.Name{Cluster: rack, Role: machine.RoleServer, ID: newID()}
	key, request, err := machine.NewRequest()
	if err != nil {
		return nil, err
	}
	chain, err := ca.Machine(time.Now(), cfg.certificateLife(), name, machine.ServerHosts(cfg.GRPCAddr, cfg.HTTPAddr),
		request)
	if err != nil {
		return nil, err
	}
	return machine.Keep(dir, key, chain, ca.PEM())
}

// join asks the servers of a rack to admit this one. The certificate is stored last, so that the server tries again
// after a crash.
func join(ctx context.Context, cfg Config, dir string) (*machine.Identity, *keyring.Keyring, error) {
	if err := cfg.reachable(); err != nil {
		return nil, nil, err
	}
	id := newID()
	about, err := json.Marshal(cfg.serverRecord(id))
	if err != nil {
		return nil, nil, fmt.Errorf("join: %w", err)
	}
	var keys *keyring.Keyring
	j := machine.Joining{
		Servers: cfg.Join, Token: cfg.Token, Dial: cfg.dial,
		Request: &pb.JoinRequest{Role: machine.RoleServer, Id: id, Host: machine.ServerHosts(cfg.GRPCAddr, cfg.HTTPAddr),
			Server: about},
		Taken: func(reply *pb.JoinReply) (err error) {
			if err := os.MkdirAll(raftDir(cfg), 0o700); err != nil {
				return fmt.Errorf("join: %w", err)
			}
			if err := raftstore.SetEpoch(raftDir(cfg), reply.Epoch); err != nil {
				return err
			}
			keys, err = cfg.disk().Import(ctx, reply.ClusterId, reply.Keyring)
			return err
		},
	}
	identity, _, err := machine.Join(ctx, dir, j)
	return identity, keys, err
}

// storeAddress stores next to the identity where this server listens, so that programs on this machine find it.
func (s *Server) storeAddress() {
	rack := machine.Rack{Name: s.store.View().Rack().Name,
		Servers: []machine.Address{{Addr: s.GRPCAddr(), Registry: s.HTTPAddr()}}}
	if err := rack.Keep(filepath.Join(s.cfg.Dir, machineDir)); err != nil { // for example because the disk is full
		s.cfg.Log.Warn("address of this server not stored", "err", err)
	}
}

// newID returns a random ID, for a rack or a server.
func newID() string { return string(api.NewIDs(randomSeed()).Request()) }

// disk returns where this server has its keyring.
func (c *Config) disk() kms.Disk {
	return kms.Disk{Dir: c.Dir, Key: c.KMSKey, Client: c.AWSClient, Log: c.Log}
}

// serverRecord returns what this server tells the others about itself.
func (c *Config) serverRecord(id string) api.Server {
	name, err := os.Hostname()
	if err != nil {
		name = id
	}
	return api.Server{ID: id, Name: name, Addr: c.GRPCAddr, Registry: c.HTTPAddr, Raft: c.RaftAddr, Gossip: c.GossipAddr,
		Version: c.Version, Formats: state.Formats()}
}

func (c *Config) certificateLife() time.Duration {
	if c.CertificateLife > 0 {
		return c.CertificateLife
	}
	return machineLife
}
