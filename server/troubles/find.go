package troubles

import (
	"cmp"
	"slices"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps/autoscale"
	"slipway/server/steps/certificates"
	"slipway/server/steps/members"
)

// Input is what Find cannot read from the state.
type Input struct {
	Now time.Time
	// App limits the search to the troubles of one app; "" finds all.
	App api.AppName
	// Leader is when this server became the leader, and Servers is what it has heard of the others.
	Leader  time.Time
	Servers []api.Server
	// Panics has the recovered panics of each server, by ID.
	Panics map[string]Panics
	// Files is what the leader has learned about the files on the servers.
	Files Files
	// Drains is what the nodes report about the drains; see NoteDrains.
	Drains []Drain
	// Failing has the routes whose requests fail; see JudgeRequests.
	Failing map[api.AppName][]FailingRoute
	// Seen returns the use of a token by its ID, or of the certificate of "node/<id>" or "server/<id>". It may be nil.
	Seen func(name string) Sighting
	// Disks is what the leader has measured on the disks.
	Disks Disks
	// Login is what the login provider has answered last.
	Login LoginOutage
	// Capped has the services that autoscaling cannot give the copies that they need.
	Capped map[api.ServiceKey]autoscale.Capped
	// NeedsBucket means that data without a backup bucket is a trouble. It is false in a development rack.
	NeedsBucket bool
	// Refusals has the calls to other apps that are refused, by the app that makes them.
	Refusals map[api.AppName][]Refusal
	// Visible says which other apps the trouble of an app may name. If it is nil, those are the apps of its team.
	Visible func(api.AppName) bool
	// Unsurveyed has the nodes that keep an upgraded rack from closing its apps, each with the reason.
	Unsurveyed map[api.NodeID]string
	// Unprotected returns the protections that a release lacks although its manifest asks for them. It may be nil.
	Unprotected func(*api.Release) ([]string, error)
	// Secrets opens the secrets of a release. It may be nil.
	Secrets func(*api.Release) (api.ReleaseSecrets, error)
	// Memo saves work, and never changes the result. It may be nil.
	Memo *Memo
}

// Files says which backups are lost, and which servers lack files that others have.
type Files struct {
	Lost   LostBackups
	Behind map[string]members.Backlog // by server ID
}

// ofRack has the kinds whose troubles belong to no app.
var ofRack = []func(*search){
	(*search).servers,
	(*search).incompleteServers,
	(*search).panics,
	(*search).nodes,
	(*search).paths,
	(*search).connecting,
	(*search).unencrypted,
	(*search).disks,
	(*search).serverDisks,
	(*search).growingDisks,
	(*search).pruned,
	(*search).bucket,
	(*search).missingBucket,
	(*search).pools,
	(*search).addresses,
	(*search).upgrade,
	(*search).closing,
	(*search).unisolatedNodes,
	(*search).rackCertificates,
	(*search).waitingPreviews,
	(*search).authority,
	(*search).machineCertificates,
	(*search).tokens,
	(*search).rackDrains,
	(*search).rackChannels,
	(*search).logins,
	(*search).unownedVolumes,
	(*search).orphansAtAWS,
}

// ofApp has the kinds whose troubles belong to an app. They are not called for one that is being deleted.
var ofApp = []func(*search, *api.App){
	(*search).services,
	(*search).lostAddresses,
	(*search).databases,
	(*search).oversizedVolumes,
	(*search).volumes,
	(*search).stuckVolumes,
	(*search).stuckCopies,
	(*search).seen,
	(*search).protections,
	(*search).standbys,
	(*search).passwords,
	(*search).publishedPasswords,
	(*search).backups,
	(*search).archives,
	(*search).restoreWindows,
	(*search).volumeBackups,
	(*search).missingBucketOf,
	(*search).certificates,
	(*search).waitingCertificates,
	(*search).databaseCertificates,
	(*search).builds,
	(*search).git,
	(*search).deployments,
	(*search).timers,
	(*search).shared,
	(*search).jobs, (*search).operations,
	(*search).drains,
	(*search).aws,
	(*search).failingRequests,
	(*search).refusedCalls,
	(*search).alerts,
	(*search).channels,
}

// search is one call of Find.
type search struct {
	Input
	v     *state.View
	found []api.Trouble
	names certificateIndex  // nil until it is needed
	cloud *cloudIndex       // nil until it is needed
	turn  *state.SharedTurn // nil until it is needed

	oversized map[api.AppName][]oversized       // nil until it is needed
	exposed   map[api.ServiceKey][]*api.Process // see onFaultyNodes

	certificatePlan *certificates.Plan // nil until it is needed

	acted    map[string]time.Time // the last event of each actor; nil until it is needed
	formerCA time.Time            // when the previous rack CA expires; zero until it is needed
}

// Find returns what is wrong now: the urgent troubles first, and of those first the ones of the rack.
func Find(v *state.View, in Input) []api.Trouble {
	s := &search{Input: in, v: v, found: []api.Trouble{}}
	if s.Memo == nil {
		s.Memo = &Memo{}
	}
	if in.App == "" {
		for _, find := range ofRack {
			find(s)
		}
		for a := range v.Apps() {
			if a.Preview == nil && !a.Trial { // a pull request or an update that does not work must wake nobody
				s.app(a)
			}
		}
		s.Memo.sweep(v)
	} else if a, ok := v.App(in.App); ok {
		s.app(a)
	}
	slices.SortFunc(s.found, func(a, b api.Trouble) int {
		return cmp.Or(cmp.Compare(rank(&a), rank(&b)), cmp.Compare(a.App, b.App), cmp.Compare(a.Key, b.Key))
	})
	return s.found
}

func (s *search) app(a *api.App) {
	if a.Deleting {
		return
	}
	for _, find := range ofApp {
		find(s, a)
	}
}

func rank(t *api.Trouble) int {
	if t.Urgent {
		return 0
	}
	return 1
}

// add adds a trouble. It sets the key, leaves out evidence that is empty, and shortens the rest.
func (s *search) add(t api.Trouble) {
	t.Key, t.Since = api.TroubleKey(t.Kind, t.App, t.Object), t.Since.UTC()
	if t.Route != "" {
		t.Key += "/" + t.Route
	}
	t.Reason = cmp.Or(t.Reason, api.Reason(string(t.Kind)+"_"+t.State))
	var evidence []string
	for _, text := range t.Evidence {
		if text != "" {
			evidence = append(evidence, clip(text))
		}
	}
	t.Evidence = evidence
	s.found = append(s.found, t)
}

// latest returns the latest of some times.
func latest(times ...time.Time) time.Time { return slices.MaxFunc(times, time.Time.Compare) }
