package commands

import (
	"context"
	"fmt"
	"strings"

	"slipway/api"
	"slipway/api/client"
	"slipway/api/pattern"
	"slipway/cmd/slipway/shell"
)

// brief reports whether a person watches a build, who wants to see its steps and not its lines and IDs.
func (s CLI) brief() bool { return !s.Verbose && s.Screen(s.Progress()) != nil }

// detail is Step for one that such a person does not see.
func (s CLI) detail(what string, do func() (string, error)) error {
	if !s.brief() {
		return s.Step(what, do)
	}
	_, err := do()
	return err
}

// followBuild prints the log of a build until it has ended.
func (s CLI) followBuild(
	ctx context.Context, rack *client.Client, app api.AppName, b api.BuildInfo,
) (_ api.BuildInfo, err error) {
	if s.brief() {
		err = s.watchBriefly(ctx, rack, app, &b)
	} else {
		err = s.watchBuild(ctx, rack, app, &b, func(l api.LogLine) { s.Say("%s", shell.Clean(l.Text)) })
	}
	if err == nil && (!s.brief() || !b.Promote) {
		s.Say("Build:   %s", b.ID)
		s.Say("Release: %s", s.nameRelease(ctx, rack, app, b.Release))
	}
	return b, err
}

// builderStep matches the line with which the builder begins a step, such as "#7 [web 3/5] RUN npm ci".
var builderStep = pattern.New(`^#\d+ (\[[^\]]*\d+/\d+\] .*|exporting .*)`)

// pullWarning matches the builder's warnings that an image did not come from where the user expects it.
var pullWarning = pattern.New(`^warning: (image |using the last known version |the mirror )`)

// linesKept is how many lines of a failed build a terminal gets.
const linesKept = 200

// watchBriefly shows the present step of a build on one line. It prints the lines of the builder only if that fails.
func (s CLI) watchBriefly(ctx context.Context, rack *client.Client, app api.AppName, b *api.BuildInfo) error {
	var lines, notes []string
	err := s.LongStep("Building", func(a *shell.Activity) (string, error) {
		err := s.watchBuild(ctx, rack, app, b, func(l api.LogLine) {
			text := shell.Clean(l.Text)
			if l.Stream == "system" {
				notes = append(notes, text)
				a.Show(text)
				return
			}
			lines = append(lines[max(0, len(lines)-linesKept+1):], text)
			if step := builderStep.FindStringSubmatch(text); step != nil {
				a.Show(step[1])
			} else if strings.HasPrefix(text, "pulling ") {
				a.Show(text)
			} else if pullWarning.MatchString(text) {
				notes = append(notes, text)
			}
		})
		return shell.FormatDuration(b.Ended.Sub(b.Created)), err
	})
	if b.Status == api.BuildFailed && len(lines) > 0 {
		s.Say("%s", strings.Join(lines, "\n"))
	}
	if b.Status == api.BuildFailed && len(lines) == linesKept {
		s.Say("For the whole log: slipway builds logs %s -a %s", b.ID, app)
	}
	for _, note := range notes {
		s.Say("%s", note)
	}
	return err
}

// watchBuild calls see with each line of a build, also across a reconnect, and then replaces b with its result. One
// that has failed is an error.
func (s CLI) watchBuild(
	ctx context.Context, rack *client.Client, app api.AppName, b *api.BuildInfo, see func(api.LogLine),
) error {
	printed := 0
	err := s.FollowStream(ctx, buildWork(app, b), true, func(ctx context.Context, heard func()) error {
		seen := 0
		err := rack.WatchBuild(ctx, app, b.ID, true, func(lines []api.LogLine) error {
			heard()
			for _, l := range lines {
				if l.Stream != "system" {
					seen++
				}
				if seen > printed || l.Stream == "system" {
					see(l)
				}
			}
			printed = max(printed, seen)
			return nil
		})
		if err != nil {
			return err
		}
		ended, err := rack.Build(ctx, app, string(b.ID))
		if err == nil {
			*b = ended
		}
		return err
	})
	if err == nil && b.Status != api.BuildComplete {
		return fmt.Errorf("build %s %s: %s", b.ID, b.Status, b.Failure)
	}
	return err
}
