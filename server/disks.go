package server

import (
	"context"
	"io"
	"path/filepath"
	"time"

	"slipway/api"
	"slipway/api/pb"
	"slipway/server/data/volumes"
	"slipway/server/disks"
)

// peerDiskKind is the kind of the leader's requests about a server's disk, and peerDiskPath where they are answered.
const peerDiskKind, peerDiskPath = "disk", "/lines/disk"

// newDisks returns what measures and frees the disks while this server leads.
func (s *Server) newDisks() (*disks.Manager, error) {
	return disks.New(disks.Config{
		ID: s.identity.Name().ID, Stores: s.diskStores(), Store: s.store, Volumes: s.volumes(), Archives: s.archives,
		AskServer: s.askServerDisk, AskNode: s.nodeDisks, Log: s.cfg.Log,
	}, s.cfg.Metrics)
}

func (s *Server) diskStores() *disks.Stores {
	return &disks.Stores{
		Dir: s.cfg.Dir, RackDirs: []string{raftDir(s.cfg), filepath.Join(s.cfg.Dir, "metrics")},
		Measure: s.cfg.MeasureDisk, Views: s.store, Registry: s.registry, Objects: s.sources, History: s.history,
		ImagesInUse: imagesInUse, ObjectsInUse: objectsInUse,
	}
}

// volumes configures the work on the files in volumes.
func (s *Server) volumes() volumes.Config {
	return volumes.Config{
		Store: s.store, Agents: tunnels{s}, Vault: s.vault, Rand: randomSeed, Now: time.Now, Log: s.cfg.Log,
	}
}

// askServerDisk sends a request to answerDisk on another server.
func (s *Server) askServerDisk(ctx context.Context, to *api.Server, r disks.Request) (disks.Reply, error) {
	return askServer[disks.Reply](ctx, s.asking, to, &pb.Open{Kind: peerDiskKind, Query: pb.Marshal(r)})
}

// answerDisk answers a request of the leader about this server's disk.
func (s *Server) answerDisk(ctx context.Context, open *pb.Open, to PeerStream) error {
	r, err := pb.Unmarshal[disks.Request](open.GetQuery())
	if err != nil {
		return err
	}
	reply, err := s.diskStores().Answer(ctx, r)
	if err != nil {
		return err
	}
	return to.Send(&pb.Frame{Kind: &pb.Frame_Answer{Answer: pb.Marshal(reply)}})
}

func (s *Server) writeVolumeBackup(ctx context.Context, record api.VolumeID, backup api.BackupID, w io.Writer) error {
	return volumes.WriteTar(ctx, s.vault, record, backup, w)
}
