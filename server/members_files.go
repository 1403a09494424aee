package server

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
	"slipway/server/blobs/registry"
	"slipway/server/data/volumes"
	"slipway/server/steps/members"
	"slipway/server/term"
	"slipway/server/troubles"
)

// peerFilesKind is the kind of the leader's question about the files that a server lacks, and peerFilesPath where it
// is answered.
const peerFilesKind, peerFilesPath = "files", "/lines/files"

// A server has listFilesMax to answer for a list of the servers, and removeFilesMax before a removal.
const listFilesMax, removeFilesMax = 2 * time.Second, 20 * time.Second

// fileReport is what a server says about its files. The state does not list the tags that users have pushed, so each
// server names those that it has.
type fileReport struct {
	Lacks members.Lacks        `json:"lacks"`
	Tags  []registry.SharedTag `json:"tags,omitzero"`
}

// ServerFiles adds to the descriptions of the servers how many files each one lacks.
func (s *Server) ServerFiles(ctx context.Context, servers []api.Server) {
	all := s.askLacks(ctx, servers, listFilesMax)
	for i := range servers {
		if lacks, ok := all[servers[i].ID]; ok {
			servers[i].Lacks = new(lacks.Count())
		}
	}
}

// A new leader first asks the servers for their files after surveyFirst, when it has heard from them, and then at
// intervals of surveyEvery.
const surveyFirst, surveyEvery = 5 * time.Second, time.Minute

// watchFiles finds lost backups and incomplete servers while this server leads. It only informs: nothing is stored or
// deleted because of what it finds.
func (s *Server) watchFiles(ctx context.Context) error {
	defer s.files.Store(nil)
	var survey members.Survey
	for wait := surveyFirst; term.Sleep(ctx, wait); wait = surveyEvery {
		servers, err := s.Servers()
		if err != nil {
			return err
		}
		survey = survey.Next(members.Rack{Servers: servers, Lacks: s.askLacks(ctx, servers, removeFilesMax)}, time.Now())
		lost, err := s.lostBackups(ctx, survey.Lost)
		if err != nil {
			s.cfg.Log.Debug("could not check the backups of volumes", "err", err)
			lost = s.knownFiles().Lost
		}
		s.files.Store(&troubles.Files{Lost: lost, Behind: survey.Behind})
	}
	return nil
}

// knownFiles returns what watchFiles has found.
func (s *Server) knownFiles() troubles.Files {
	if found := s.files.Load(); found != nil {
		return *found
	}
	return troubles.Files{}
}

// lostBackups returns the backups that cannot be restored any more, given the files that no server has.
func (s *Server) lostBackups(ctx context.Context, nowhere []string) (troubles.LostBackups, error) {
	v, lost := s.store.View(), troubles.LostBackups{}
	nowhere = slices.Sorted(slices.Values(nowhere))
	for b := range v.AllBackups() {
		// A restored rack may find a dump in the folder of the rack before it, until its upload has looked there.
		inherited := len(v.DumpFolders()) > 1 && b.StoreReason != api.ReasonNoCopyLeft
		if _, missing := slices.BinarySearch(nowhere, b.Digest); missing && b.Elsewhere == "" && !inherited {
			lost[b.ID] = true
		}
	}
	for a := range v.Apps() {
		for _, record := range v.Volumes(a.Name) {
			ids, err := volumes.LostBackups(ctx, s.vault, record)
			if err != nil {
				return nil, err
			}
			for _, id := range ids {
				lost[id] = true
			}
		}
	}
	return lost, nil
}

// askLacks returns the files that each server lacks, for the servers that answer in time.
func (s *Server) askLacks(ctx context.Context, servers []api.Server, within time.Duration) map[string]members.Lacks {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	index, reports := s.store.View().Index(), map[string]fileReport{}
	var tags []registry.SharedTag
	var mu sync.Mutex
	var asking sync.WaitGroup
	for _, one := range servers {
		if one.Status != "alive" {
			continue
		}
		asking.Go(func() {
			report, err := s.askFiles(ctx, &one, index)
			if err != nil {
				s.cfg.Log.Debug("server has not reported its files", "server", one.Called(), "err", err)
				return
			}
			mu.Lock()
			defer mu.Unlock()
			reports[one.ID] = report
			tags = append(tags, report.Tags...)
		})
	}
	asking.Wait()
	all := map[string]members.Lacks{}
	for id, report := range reports {
		report.Lacks.Images = append(report.Lacks.Images, registry.MissingTags(report.Tags, tags)...)
		all[id] = report.Lacks
	}
	return all
}

func (s *Server) askFiles(ctx context.Context, one *api.Server, index uint64) (fileReport, error) {
	if one.ID == s.identity.Name().ID {
		return s.reportFiles(ctx, index)
	}
	return askServer[fileReport](ctx, s.asking, one, &pb.Open{Kind: peerFilesKind, Query: pb.Marshal(index)})
}

// answerFiles tells the leader which files this server lacks.
func (s *Server) answerFiles(ctx context.Context, open *pb.Open, to PeerStream) error {
	index, err := pb.Unmarshal[uint64](open.GetQuery())
	if err != nil {
		return err
	}
	report, err := s.reportFiles(ctx, index)
	if err != nil {
		return err
	}
	return to.Send(&pb.Frame{Kind: &pb.Frame_Answer{Answer: pb.Marshal(report)}})
}

// reportFiles compares this server's files with the state, once it has applied the log up to an index.
func (s *Server) reportFiles(ctx context.Context, index uint64) (report fileReport, err error) {
	v, err := term.Await(ctx, s.store, func(v *state.View) bool { return v.Index() >= index })
	if err != nil {
		return report, fmt.Errorf("catch up with the leader: %w", err)
	}
	lacks := &report.Lacks
	if lacks.Backups, err = s.vault.Missing(ctx); err != nil {
		return report, err
	}
	if report.Tags, err = s.registry.SharedTags(ctx); err != nil {
		return report, err
	}
	for _, image := range registry.Missing(imagesOf(v), s.registry.Holds) {
		lacks.Images = append(lacks.Images, image.Repository+"@"+image.Digest)
	}
	dumps := dumpsInUse(v)
	for _, digest := range s.sources.Missing(slices.Collect(maps.Keys(sourcesInUse(v)))) {
		switch {
		case digest == "": // a build without a source, or a backup that has failed
		case dumps[digest]:
			lacks.Backups = append(lacks.Backups, digest)
		default:
			lacks.Sources = append(lacks.Sources, digest)
		}
	}
	return report, nil
}
