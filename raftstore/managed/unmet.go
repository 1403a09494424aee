package managed

import (
	"fmt"
	"strings"
	"time"

	"slipway/api"
	"slipway/api/managed"
)

// Refused reports whether the last attempt to change a resource has failed. Problem then names the options and the
// reason, since ProblemSince. The resource works as before.
func (r *Resource) Refused() bool {
	return r.Phase == managed.Changing && !r.Accepted && r.Problem != ""
}

// Differs reports whether the problem of a resource is only that its options are not those of the manifest. Problems
// that are answers or states of AWS begin with its name.
func (r *Resource) Differs() bool {
	return r.Phase == managed.Ready && r.Problem != "" && !strings.HasPrefix(r.Problem, "AWS ") && r.State != Lost &&
		r.State != Full
}

// Unmet compares the options that a release names with those that AWS has accepted. The release has been in force
// since active; a refusal from before that was about other wishes.
func (r *Resource) Unmet(wishes map[string]string, active time.Time) (all []api.UnmetOptions) {
	kind, _ := managed.KindOf(r.Type, "")
	changes, stuck := kind.Changes(wishes, r.Options)
	add := func(status api.UnmetStatus, text string) {
		all = append(all, api.UnmetOptions{Resource: r.Name, Status: status, Text: text})
	}
	if len(stuck) > 0 {
		add(api.UnmetImpossible, strings.Join(stuck, "; "))
	}
	open := fmt.Sprintf("AWS has not accepted %s yet", managed.Describe(changes))
	switch {
	case len(changes) == 0:
	case r.Refused() && !r.Since.Before(active):
		add(api.UnmetRefused, r.Problem)
	case r.Phase == managed.Creating || r.Phase == managed.Changing && r.Accepted:
		add(api.UnmetWaiting, open+", because it is still "+string(r.Phase)+" the resource")
	case r.Phase == managed.Ready && r.Problem != "":
		add(api.UnmetAsked, open+": "+r.Problem)
	default:
		add(api.UnmetAsked, open)
	}
	return all
}
