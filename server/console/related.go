package console

import (
	"cmp"
	"fmt"
	"slices"

	"slipway/api"
)

// staging is the relation of an app to the next one in its pipeline.
const staging = "staging"

// relation ties an app to the one that it is listed under.
type relation struct {
	to   api.AppName
	word string
}

// relations has an entry for each app that is listed under another. They form no cycle.
type relations map[api.AppName]relation

// relationsOf relates the apps of a list to each other. A pipeline counts most, because either of its apps may have
// begun as a clone of the other.
func relationsOf(apps []appState) relations {
	all, listed := relations{}, map[api.AppName]bool{}
	for i := range apps {
		listed[apps[i].Name] = true
	}
	relate := func(app, to api.AppName, word string) {
		if _, has := all[app]; !has && listed[app] && listed[to] && all.top(to) != app {
			all[app] = relation{to, word}
		}
	}
	for i := range apps {
		relate(apps[i].PromotesFrom, apps[i].Name, staging)
	}
	for i := range apps {
		if a := &apps[i]; a.Preview != nil {
			relate(a.Name, a.Preview.App, fmt.Sprintf("preview #%d", a.Preview.Pull))
		} else if a.PromotesFrom == "" {
			relate(a.Name, a.Origin, "clone")
		}
	}
	return all
}

// top returns the app at the head of an app's group, which may be the app itself.
func (r relations) top(app api.AppName) api.AppName {
	for r[app].to != "" {
		app = r[app].to
	}
	return app
}

// grouped moves staging apps, previews and clones under their production app. A group takes the place of its first
// member, so one that has a trouble stays near the top of a list that is sorted by trouble.
func grouped(apps []appState) []appState {
	related, place := relationsOf(apps), map[api.AppName]int{}
	for i := range slices.Backward(apps) {
		apps[i].Relation = related[apps[i].Name].word
		place[related.top(apps[i].Name)] = i
	}
	slices.SortStableFunc(apps, func(a, b appState) int {
		return cmp.Or(place[related.top(a.Name)]-place[related.top(b.Name)],
			order(a.Relation != "")-order(b.Relation != ""),
			order(a.Relation != staging)-order(b.Relation != staging))
	})
	return apps
}
