package manifest

import (
	"maps"
	"slices"
	"strings"

	"slipway/api"
)

// originOptions are the options with which Convox takes the data of a resource from somewhere else, in lower case.
var originOptions = []string{
	"import", "readsourcedb", "snapshot", "dbsnapshotidentifier", "sourcedbinstanceidentifier", "snapshotname",
}

// origin returns the first option that says where the data of a resource come from, if the rack would create the
// resource without them; "" for none.
func (r *Resource) origin() string {
	for _, name := range slices.Sorted(maps.Keys(r.Options)) {
		if slices.Contains(originOptions, strings.ToLower(name)) && strings.TrimSpace(r.Options[name]) != "" &&
			(r.Managed != "" || r.Service != nil) {
			return name
		}
	}
	return ""
}

// CheckOrigins returns an error if an option says where the data of a resource come from. The rack supports none of
// them, so the app would go live on an empty resource. Load accepts them, because old releases have them. So does
// CheckOrigins if tolerated, which may be nil, says that the app runs with this option already.
func (m *Manifest) CheckOrigins(tolerated func(r *Resource, option string) bool) error {
	var refused []string
	for i := range m.Resources {
		r := &m.Resources[i]
		if option := r.origin(); option != "" && (tolerated == nil || !tolerated(r, option)) {
			refused = append(refused, "resource "+string(r.Name)+": the option "+option+
				" is not supported, so it would not have these data; to use one that exists, run: slipway env set "+
				r.Variable()+"=URL; for a new, empty one, remove the option")
		}
	}
	if len(refused) == 0 {
		return nil
	}
	return api.Errorf(api.CodeInvalid, "%s", strings.Join(refused, "\n"))
}
