package troubles

import (
	"slices"
	"strings"

	"slipway/api"
	"slipway/server/steps/backups"
)

// namedAppsMax is how many apps the trouble of a missing bucket names.
const namedAppsMax = 5

// missingBucket finds that apps have data, and that nothing outside the rack has a copy. That is one trouble for the
// whole rack, so that it sends one alert.
func (s *search) missingBucket() {
	if !s.NeedsBucket || !s.v.LacksBucket() {
		return
	}
	var names []string
	for a := range s.v.Apps() {
		if s.hasDataToKeep(a) {
			names = append(names, string(a.Name))
		}
		if len(names) > namedAppsMax {
			names[namedAppsMax] = "and others"
			break
		}
	}
	if len(names) > 0 {
		s.add(noBucket("", "apps with data: "+strings.Join(names, ", ")))
	}
}

// missingBucketOf adds the same trouble to the status of one app.
func (s *search) missingBucketOf(a *api.App) {
	if s.App != "" && s.NeedsBucket && s.v.LacksBucket() && s.hasDataToKeep(a) {
		s.add(noBucket(a.Name, ""))
	}
}

// hasDataToKeep reports whether an app has a database or a volume whose backups are not turned off.
func (s *search) hasDataToKeep(a *api.App) bool {
	if a.Trial {
		return false
	}
	for range backups.LastVerifiedOf(s.v, a) {
		return true
	}
	return len(slices.Collect(backups.NightlyVolumes(s.v, a))) > 0
}

func noBucket(app api.AppName, evidence string) api.Trouble {
	return api.Trouble{
		Kind: api.TroubleBucket, App: app, Object: "none", State: "none",
		Summary:  "the rack has no backup bucket, so data and backups would be lost with its machines",
		Evidence: []string{evidence},
		Advice: "An admin can add an S3 bucket with `slipway rack bucket set`, " +
			"or decide against one with `slipway rack bucket remove`.",
	}
}
