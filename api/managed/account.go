package managed

import (
	"net/url"
	"time"

	"slipway/api"
	"slipway/api/pattern"
)

// Account says where AWS holds resources.
type Account struct {
	Region string `json:"region"`
	// Endpoint replaces the addresses of AWS, for a service with the same API; "" for AWS.
	Endpoint string `json:"endpoint,omitempty"`
	// Subnets and SecurityGroups are for databases and caches; without them AWS uses those of the default network. When
	// the account is set again, nil keeps the old ones, and an empty list removes them.
	Subnets        []string `json:"subnets,omitzero"`
	SecurityGroups []string `json:"security_groups,omitzero"`
	// AccessKey is the ID of the access key. If it is empty, servers look for keys as every program for AWS does.
	AccessKey string `json:"access_key,omitempty"`
	// Default puts new resources of plain types, such as postgres, at AWS too.
	Default bool `json:"default,omitzero" since:"13"`
	// Number is that of the account at AWS, which the rack has asked for.
	Number  string    `json:"number,omitempty"`
	Changed time.Time `json:"changed,omitzero"`
}

const listMax = 16

var (
	regionRule = pattern.New(`^[a-z]{2,8}(-[a-z]{2,12}){1,3}-[0-9]{1,2}$`)
	subnetRule = pattern.New(`^subnet-[0-9a-f]{8,17}$`)
	groupRule  = pattern.New(`^sg-[0-9a-f]{8,17}$`)
	keyRule    = pattern.New(`^[A-Za-z0-9_]{4,128}$`)
)

// Check returns an error if the settings are not valid.
func (a *Account) Check() *api.Error {
	u, err := url.Parse(a.Endpoint)
	switch {
	case !regionRule.MatchString(a.Region):
		return api.Errorf(api.CodeInvalid, "region %.80q is not the name of one; write it as eu-west-1", a.Region)
	case a.Endpoint != "" && (err != nil || u.Scheme != "https" && u.Scheme != "http" || u.Host == "" || u.User != nil):
		return api.Errorf(api.CodeInvalid,
			"endpoint %.200q is not a URL that begins with https:// and has no password; leave it out for AWS itself", a.Endpoint)
	case a.AccessKey != "" && !keyRule.MatchString(a.AccessKey):
		return api.Errorf(api.CodeInvalid, "access key %.20q… is not the ID of one", a.AccessKey)
	case len(a.Subnets) == 1:
		return api.Errorf(api.CodeInvalid, "one subnet is not enough: databases need two in different zones")
	}
	for _, list := range []struct {
		what  string
		names []string
		rule  *pattern.Pattern
	}{{"subnet", a.Subnets, subnetRule}, {"security group", a.SecurityGroups, groupRule}} {
		if len(list.names) > listMax {
			return api.Errorf(api.CodeInvalid, "%d names of a %s are too many, the limit is %d", len(list.names), list.what,
				listMax)
		}
		for _, name := range list.names {
			if !list.rule.MatchString(name) {
				return api.Errorf(api.CodeInvalid, "%.80q is not the ID of a %s", name, list.what)
			}
		}
	}
	return nil
}

// Phase is how far a resource has come.
type Phase string

// The phases of a resource.
const (
	Creating Phase = "creating" // AWS was asked for it
	Ready    Phase = "ready"    // apps can use it
	Changing Phase = "changing" // AWS was asked to change it; apps can use it
	Deleting Phase = "deleting" // somebody has deleted it
	Gone     Phase = "gone"     // AWS does not have it any more
)

// Resource is a resource that AWS holds.
type Resource struct {
	ID   string           `json:"id"` // its name at AWS
	App  api.AppName      `json:"app"`
	Name api.ResourceName `json:"name"`
	// Type is one of Kinds, and Options are those that AWS has accepted, or is asked to create it with.
	Type    string            `json:"type"`
	Options map[string]string `json:"options,omitempty"`
	Phase   Phase             `json:"phase"`
	Since   time.Time         `json:"since"`
	// State is what AWS calls its state, Problem why something is not as it should be.
	State   string `json:"state,omitempty"`
	Problem string `json:"problem,omitempty"`
	// Snapshot is the name of the snapshot that remains of a deleted database.
	Snapshot string `json:"snapshot,omitempty"`
	// Kept is why AWS did not delete it the last time that somebody asked for that.
	Kept string `json:"kept,omitzero" since:"12"`
	// Until is when AWS is asked to delete a removed file system. Before that, a manifest can bring it back.
	Until time.Time `json:"until,omitzero" since:"16"`
}

// KeptFiles is how long a removed file system stays, because AWS takes no final snapshot of one. That is also long
// enough for its daily backup to get the last changes.
const KeptFiles = 48 * time.Hour

// Status says in a word what an app can do with a resource.
func (r *Resource) Status() string {
	switch r.Phase {
	case Creating:
		return "starting"
	case Deleting:
		return "deleting"
	}
	return "running"
}

// Overview describes the account, and all that it holds for the rack.
type Overview struct {
	Account
	Resources []Resource `json:"resources"`
	// Notes say where resources differ from what a new one would get, and how to opt in.
	Notes []string `json:"notes,omitempty"`
}
