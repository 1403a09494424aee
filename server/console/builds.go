package console

import (
	"fmt"

	"slipway/api"
)

// buildsShown limits the list of builds.
const buildsShown = 100

// showBuilds lists the builds of an app, newest first.
func showBuilds(l *call) (*page, error) {
	builds, err := l.rack.Builds(l, l.app())
	if err != nil {
		return nil, err
	}
	numbers, err := l.releaseNumbers()
	if err != nil {
		return nil, err
	}
	return &page{Title: "Builds of " + string(l.app()), Tab: "builds", Parts: []part{{ID: "builds", Data: map[string]any{
		"App": l.app(), "Builds": builds[:min(len(builds), buildsShown)], "Numbers": numbers,
	}}}}, nil
}

// showBuild shows a build with the end of its log.
func showBuild(l *call) (*page, error) {
	b, err := l.rack.Build(l, l.app(), l.r.PathValue("id"))
	if err != nil {
		return nil, err
	}
	numbers, err := l.releaseNumbers()
	if err != nil {
		return nil, err
	}
	var lines []api.LogLine
	left, problem := 0, ""
	err = l.rack.WatchBuild(l, l.app(), b.ID, false, func(some []api.LogLine) error {
		lines = append(lines, some...)
		cut := max(0, len(lines)-linesMax)
		lines, left = lines[cut:], left+cut
		return nil
	})
	if err != nil { // the node of the build may be gone; the rest of the page is still of use
		problem = err.Error()
	}
	return &page{Title: fmt.Sprintf("Build %s of %s", b.ID, l.app()), Tab: "builds", Parts: []part{
		{ID: "build-head", Data: map[string]any{"App": l.app(), "Build": b, "Number": numbers[b.Release]}},
		{ID: "build-log", Data: map[string]any{"App": l.app(), "ID": b.ID, "Lines": lines, "Left": left, "Problem": problem}},
	}}, nil
}
