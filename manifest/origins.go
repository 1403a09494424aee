package manifest

import (
	"maps"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/api/managed"
	"slipway/api/pattern"
	"slipway/manifest/values"
)

// originOptions are the options that take the data of a resource from somewhere else, in lower case. Most are those of
// Convox.
var originOptions = []string{
	"import", "readsourcedb", "snapshot", "dbsnapshotidentifier", "sourcedbinstanceidentifier", "snapshotname",
	"restorefrom", "restoretime",
}

// importPassword is the option with the password of a database that the rack takes over. It is secret, so it is not
// among the options of the release.
const importPassword = "masterUserPassword"

var databaseName = pattern.New(`^[a-z][a-z0-9-]*$`)

// Origins returns the options that say where the data of a resource come from, as the manifest spells them.
func (r *Resource) Origins() (names []string) {
	for _, name := range slices.Sorted(maps.Keys(r.Options)) {
		if slices.Contains(originOptions, strings.ToLower(name)) && strings.TrimSpace(r.Options[name]) != "" &&
			(r.Managed != "" || r.Service != nil) {
			names = append(names, name)
		}
	}
	return names
}

// inAnyCase returns an option whose name may have capital letters.
func inAnyCase(options map[string]string, name string) string {
	for _, written := range slices.Sorted(maps.Keys(options)) {
		if strings.EqualFold(written, name) {
			return options[written]
		}
	}
	return ""
}

// originProblem returns an option with which a resource would not get its data, and why; "" if there is none.
func (r *Resource) originProblem() (option, why string) {
	names := r.Origins()
	for _, name := range names {
		if inAnyCase(r.managed, name) == "" {
			return name, "is not supported, so it would not have this data; to use one that exists, run: slipway env set " +
				r.Variable() + "=URL; for a new, empty one, remove the option"
		}
	}
	imported, at := r.managed[managed.Import], r.managed[managed.RestoreTime]
	_, noTime := time.Parse(time.RFC3339, at)
	switch {
	case at != "" && r.managed[managed.RestoreFrom] == "":
		return managed.RestoreTime, "needs restoreFrom, the database that had the data at that time"
	case at != "" && noTime != nil:
		return managed.RestoreTime, "is not a time; write it as 2026-05-04T09:12:00Z"
	case at == "" && len(names) > 1, len(names) > 2:
		return names[0], "does not go with " + strings.Join(names[1:], " and ") + "; keep one origin of the data"
	case imported != "" && !databaseName.MatchString(imported):
		return names[0], "needs the name of the database at AWS, such as shop-production, and not its ARN or address"
	case imported != "" && inAnyCase(r.Options, importPassword) == "":
		return names[0], "needs the password that the database has; add the option " + importPassword +
			": ${DB_PASSWORD}, and run: slipway env set DB_PASSWORD=…"
	}
	return "", ""
}

// CheckOrigins returns an error if an option says where the data of a resource come from, and the resource would not
// get them. Load accepts such options, because old releases have them. So does CheckOrigins if tolerated, which may be
// nil, says that the app runs with this option already.
func (m *Manifest) CheckOrigins(tolerated func(r *Resource, option string) bool) error {
	var refused []string
	for i := range m.Resources {
		r := &m.Resources[i]
		if option, why := r.originProblem(); option != "" && (tolerated == nil || !tolerated(r, option)) {
			refused = append(refused, "resource "+string(r.Name)+": the option "+option+" "+why)
		}
	}
	if len(refused) == 0 {
		return nil
	}
	return api.Errorf(api.CodeInvalid, "%s", strings.Join(refused, "\n"))
}

// imports returns the passwords of the databases that the app takes over.
func (m *Manifest) imports() (all map[api.ResourceName]string) {
	for _, r := range m.Resources {
		if password := inAnyCase(r.Options, importPassword); r.managed[managed.Import] != "" && password != "" {
			all = values.With(all, r.Name, password)
		}
	}
	return all
}
