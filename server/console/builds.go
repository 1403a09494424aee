package console

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"slipway/api"
)

// buildLog is the end of the log of a build.
type buildLog struct {
	App     api.AppName
	ID      api.BuildID
	Lines   []api.LogLine
	Left    int // lines before them
	Late    bool
	Problem string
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
	key, busy := "", !b.Status.Ended()
	if busy {
		key = l.now.String() // the log grows
	}
	log, err := slowly(l, key, func(ctx context.Context) (buildLog, error) { return l.buildLog(ctx, b.ID, linesMax) })
	log.complete(l.app(), b.ID, err)
	return &page{Title: l.title("Build " + string(b.ID)), Tab: "builds", Busy: busy, Parts: []part{
		{ID: "build-head", Data: map[string]any{"App": l.app(), "Build": b, "Number": numbers[b.Release]}},
		{ID: "build-log", Data: log},
	}}, nil
}

// deployedBuild is the log of the build whose images a deployment runs.
type deployedBuild struct {
	buildLog
	// Reused is the number of the release that the build was made for, if that is another one; otherwise 0.
	Reused int
}

// deployedBuild returns the end of the log of a release's build; nil if the rack has no such build.
func (l *call) deployedBuild(r *api.ReleaseInfo, b *api.BuildInfo, numbers map[api.ReleaseID]int) *deployedBuild {
	const lines = 200
	if b.ID == "" {
		return nil
	}
	log, err := slowlyInto(l, &l.slowBuild, patientMax, string(b.ID), func(ctx context.Context) (buildLog, error) {
		return l.buildLog(ctx, b.ID, lines)
	})
	log.complete(l.app(), b.ID, err)
	shown := &deployedBuild{buildLog: log}
	if b.Release != r.ID {
		shown.Reused = numbers[b.Release]
	}
	return shown
}

// complete says whose log this is, and why it is missing. The build's node may be gone, and the page is still of use.
func (log *buildLog) complete(app api.AppName, id api.BuildID, err error) {
	log.App, log.ID, log.Late = app, id, errors.Is(err, errLate)
	if err != nil && !log.Late {
		log.Problem = err.Error()
	}
}

// buildLog returns the last lines of a build.
func (l *call) buildLog(ctx context.Context, id api.BuildID, most int) (log buildLog, err error) {
	err = l.rack.WatchBuild(ctx, l.app(), id, false, func(some []api.LogLine) error {
		log.Lines = append(log.Lines, some...)
		cut := max(0, len(log.Lines)-most)
		log.Lines, log.Left = log.Lines[cut:], log.Left+cut
		return nil
	})
	return log, err
}

// downloadBuildLog sends the whole log of a build.
func downloadBuildLog(l *call, w http.ResponseWriter) error {
	b, err := l.rack.Build(l, l.app(), l.r.PathValue("id"))
	if err != nil {
		return err
	}
	attach(w, fmt.Sprintf("%s-%s.log", l.app(), b.ID))
	return l.rack.WatchBuild(l, l.app(), b.ID, false, func(lines []api.LogLine) (err error) {
		for i := 0; i < len(lines) && err == nil; i++ {
			_, err = fmt.Fprintln(w, clean(lines[i].Text))
		}
		return err
	})
}
