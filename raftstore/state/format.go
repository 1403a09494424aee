package state

import (
	"fmt"
	"maps"
	"strings"

	"slipway/api"
	"slipway/raftstore/managed"
	"slipway/raftstore/passes"
	"slipway/raftstore/state/access"
	"slipway/raftstore/state/backups"
	"slipway/raftstore/state/view"
)

// A rack has one format: the newest one that is needed to read its log and snapshots. It only increases, by
// RaiseFormat, which Apply accepts when every server on record reads the new format. Until then, a newer program
// writes what the older one can read, so that servers of both versions can take part and a downgrade is possible.
// Below a format, the proposer refuses the commands that came with it, and fields with the tag `since:"N"` (package
// raftstore).
const (
	// FormatOldest is the oldest format that this program reads. FormatNewest, the newest one, is in format_now.go.
	FormatOldest = 1
	// FormatFirst is the format of a rack that was never raised.
	FormatFirst = view.FormatFirst
	// formatPresent is the format of this version. New racks start with it.
	formatPresent = 12
	// FormatPlatforms is the first format in which the rack knows the platforms of images.
	FormatPlatforms = 4
	// FormatBalancers is the first format in which services have balancers.
	FormatBalancers = 6
	// FormatPools is the first format in which pools have machines, services can sleep, and the console has sessions.
	FormatPools = 7
	// FormatManaged is the first format in which AWS can hold resources of apps. FormatCopies is the first one in which
	// apps can have an end, and AWS can hold the machines of pools. FormatNotes is the first one in which the events have
	// the sessions of users, and say when the end of an app is near. FormatReports is the first one in which the log has a
	// short form for what nodes report.
	FormatManaged, FormatCopies, FormatNotes, FormatReports = 8, 9, 10, 11
	// FormatVolumes is the first format in which volumes have an identity and generations.
	FormatVolumes = view.FormatVolumes
)

// Later returns the commands that were added after the first format, by format.
func Later() map[uint32][]Command {
	later := map[uint32][]Command{
		view.FormatHosts: {
			MoveHost{}, UndeleteApp{}, PurgeApp{}, ChangeRoutes{}, SetTimer{}, RunTimer{}, PurgeService{},
		},
		FormatBackups: {PutBackup{}, DropBackup{}, Autoscale{}},
		FormatStores:  {PutBackupStore{}, RemoveBackupStore{}, StoreBackup{}, DropLeftovers{}},
		FormatCertificates: {
			PutCertificate{}, FailCertificate{}, RenewCertificate{}, RemoveCertificate{}, SetChallenges{},
			PutCertifier{}, RemoveCertifier{}, PutOrder{}, PutDNSProvider{}, RemoveDNSProvider{}, PutTicketKeys{},
			PutDrain{}, RemoveDrain{},
			PauseApp{}, ResumeApp{}, MoveCanary{}, ContinueCanary{},
		},
		FormatPools:   {SetGrowth{}, MoveMachine{}, NoteProblem{}, UseCertificate{}, passes.OpenPass{}, passes.EndPass{}},
		FormatManaged: {managed.SetAccount{}, managed.RemoveAccount{}, managed.MoveResource{}, managed.NoteResource{}},
		FormatCopies:  {ExpireApp{}},
		FormatNotes:   {NoteEnd{}, NoteSession{}, managed.PutValues{}, managed.SetTargets{}, managed.NoteTargets{}},
		FormatVolumes: {
			ReportDisk{}, RefuseTwin{},
			GiveUpVolume{}, RevertVolume{}, DropGeneration{}, BeginRestore{}, FillVolume{}, EndRestore{},
		},
	}
	maps.Copy(later, upcoming())
	return later
}

// Formats returns the formats that this program reads.
func Formats() api.Formats { return api.Formats{Oldest: FormatOldest, Newest: FormatNewest} }

// RaiseFormat allows the rack to write a newer format. Every program can read this command. It is rejected while a
// server does not read the format. A server that claimed to read it and does not stops here.
type RaiseFormat struct{ To uint32 }

// Type is the name of the command in the log.
func (RaiseFormat) Type() string { return "raise_format" }

func (c *change) raiseFormat(cmd RaiseFormat) *api.Error {
	if cmd.To <= c.Format() {
		return api.Errorf(api.CodeConflict, "the rack has format %d already", c.Format())
	}
	if behind := c.ServersBehind(cmd.To); len(behind) > 0 {
		return TooOld(behind, cmd.To)
	}
	c.Event("rack.format", "", c.Rack().Name,
		fmt.Sprintf("from format %d to %d: programs that read less cannot take part any more", c.Format(), cmd.To))
	before := c.Format()
	if c.SaveFormat(cmd.To); before < view.FormatHosts {
		c.assignHosts()
	}
	if before < FormatVolumes && cmd.To >= FormatVolumes {
		for a := range c.Apps() {
			c.adoptVolumes(a.Name)
			backups.NoteLimits(&c.Change, a)
		}
	}
	if before < view.FormatApart && cmd.To >= view.FormatApart {
		access.BindTokens(&c.Change)
	}
	return nil
}

// TooOld returns the error for a format that some servers cannot read.
func TooOld(servers []string, format uint32) *api.Error {
	return api.Errorf(api.CodeConflict,
		"not every server reads format %d: %s; upgrade slipway there first, and see: slipway rack upgrade", format,
		strings.Join(servers, ", "))
}

// readable returns an error if a server cannot read the format of the rack.
func (c *change) readable(s *api.Server) *api.Error {
	if s.Formats.Reads(c.Format()) {
		return nil
	}
	return api.Errorf(api.CodeConflict,
		"server %s reads formats %s, the rack has format %d; install the version of slipway that the other servers have",
		s.Called(), s.Formats, c.Format())
}
