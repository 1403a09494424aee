package console

import (
	"net/url"

	"slipway/api"
)

// troublesShown limits the troubles on one page.
const troublesShown = 40

// wrong is what is wrong with the rack or with an app.
type wrong struct {
	All     []api.Trouble
	App     api.AppName // of the page; "" for the rack
	Only    []string    // the apps and teams of the caller's token; empty for all
	Partial bool        // the page is about one thing, so an empty list says nothing of the rack
	// fixes returns the buttons of a trouble; nil shows none.
	fixes func(t *api.Trouble) []fix
}

// wrong returns the troubles of an app; "" returns all that the caller may see.
func (l *call) wrong(app api.AppName) (*wrong, error) {
	if app == "" && l.seen.wrong != nil {
		return l.seen.wrong, nil
	}
	all, err := l.rack.Troubles(l, app)
	for i := range all {
		t := &all[i]
		t.Summary = withPageTimes(t.Summary)
		for j, line := range t.Evidence {
			t.Evidence[j] = withPageTimes(line)
		}
	}
	w := &wrong{All: all, App: app, Only: l.who.Seen().Scope(), fixes: l.fixes}
	if app == "" && err == nil {
		l.seen.wrong = w
	}
	return w, err
}

// troubleRow is a trouble as a page shows it.
type troubleRow struct {
	api.Trouble
	Because string // the summary of its cause
	Fixes   []fix
}

// Shown returns the first troubles.
func (w *wrong) Shown() (rows []troubleRow) {
	summaries := map[string]string{}
	for i := range w.All {
		summaries[w.All[i].Key] = w.All[i].Summary
	}
	for _, t := range w.All[:len(w.All)-w.More()] {
		row := troubleRow{Trouble: t, Because: summaries[t.Cause]}
		if w.fixes != nil {
			row.Fixes = w.fixes(&t)
		}
		rows = append(rows, row)
	}
	return rows
}

// More returns how many troubles are not shown.
func (w *wrong) More() int { return max(0, len(w.All)-troublesShown) }

// Link returns the page that says more about a trouble; "" if there is none.
func (t troubleRow) Link() string {
	app := Path + "apps/" + string(t.App)
	switch t.Kind {
	case api.TroubleService:
		return app + "/why?of=" + url.QueryEscape(t.Object)
	case api.TroubleDatabase:
		return app + "/why?of=" + url.QueryEscape(string(api.ResourceName(t.Object).Service()))
	case api.TroubleRequests:
		return app + "#requests"
	case api.TroubleVariable:
		return app + "/variables"
	case api.TroubleBuild, api.TroubleDeployment:
		return app + "/deployments"
	case api.TroubleVolume, api.TroubleBackup, api.TroubleArchive, api.TroubleStandby:
		if t.App != "" {
			return app + "/data"
		}
	case api.TroubleTimer:
		return app + "/timers"
	case api.TroubleJob:
		return app + "/jobs"
	case api.TroubleCertificate, api.TroubleDomain:
		if t.App != "" {
			return app + "/domains"
		}
	case api.TroubleNode:
		return Path + "nodes/" + url.PathEscape(t.Object)
	case api.TroublePool:
		return Path + "pools"
	}
	return ""
}

// Of returns the state of the trouble of a service or database; "" if it has none.
func (w *wrong) Of(kind api.TroubleKind, name string) string {
	for i := range w.All {
		if t := &w.All[i]; t.Kind == kind && t.Object == name {
			return t.State
		}
	}
	return ""
}

// appState is an app with the word that stands for it.
type appState struct {
	api.AppInfo
	State string
	// Trouble is the one that matters most; nil if the app has none.
	Trouble *api.Trouble
	// Relation says what the app is to the one that it is listed under, such as "staging"; "" if it is under none.
	Relation string
}

// Ails reports whether the app has a trouble.
func (a appState) Ails() bool { return a.Trouble != nil }

// states gives each app its word. "running" is only for an app without any trouble.
func (w *wrong) states(apps ...api.AppInfo) []appState {
	first := map[api.AppName]*api.Trouble{} // the most urgent, and of those one about copies
	for i := range w.All {
		t := &w.All[i]
		if known := first[t.App]; known == nil || t.Urgent == known.Urgent && ofCopies(t) && !ofCopies(known) {
			first[t.App] = t
		}
	}
	out := make([]appState, len(apps))
	for i, a := range apps {
		t := first[a.Name]
		out[i] = appState{AppInfo: a, State: a.Status, Trouble: t}
		switch {
		case !a.Down.IsZero():
			out[i].State = api.TroubleDown
		case t == nil && a.Status == "running" && len(a.Pauses.All()) > 0:
			out[i].State = "paused"
		case t == nil:
		case ofCopies(t), t.Kind == api.TroubleRequests && t.Urgent:
			out[i].State = t.State
		case a.Status == "running":
			out[i].State = "in trouble"
		case a.Status == "created" && t.Kind == api.TroubleBuild:
			out[i].State = t.State
		}
	}
	return out
}

func ofCopies(t *api.Trouble) bool {
	return t.Kind == api.TroubleService || t.Kind == api.TroubleDatabase
}
