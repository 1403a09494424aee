package commands

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

// answerMax limits the wait for AWS to accept or refuse a change. The change itself takes minutes, and goes on.
const answerMax = 45 * time.Second

// reportUnmet waits for the answer of AWS to the changes of a release that has become active. It returns an error if
// AWS refuses one, and prints a note for those that are not made yet.
func (s CLI) reportUnmet(ctx context.Context, rack *client.Client, u api.DeploymentUpdate) error {
	app := u.Deployment.App
	unmet, err := s.awaitAnswers(ctx, rack, u)
	if err != nil {
		return fmt.Errorf("v%d is live, but the answer of AWS to its changes is not known: %w; see: slipway resources -a %s",
			u.Release.Number, err, app)
	}
	var refusals []string
	for _, one := range unmet {
		text := shell.OneLine(fmt.Sprintf("%s: %s", one.Resource, one.Text))
		switch one.Status {
		case api.UnmetRefused:
			refusals = append(refusals, text)
		case api.UnmetImpossible:
			s.Say("note: %s", text)
		default:
			s.Say("note: %s; the rack goes on, see: slipway resources -a %s", text, app)
		}
	}
	if len(refusals) == 0 {
		return nil
	}
	return api.Errorf(api.CodeConflict, "v%d is live, but not all of its resources are as the manifest says:\n%s",
		u.Release.Number, strings.Join(refusals, "\n"))
}

// awaitAnswers returns what is unmet when no answer of AWS is due any more, or after answerMax.
func (s CLI) awaitAnswers(
	ctx context.Context, rack *client.Client, u api.DeploymentUpdate,
) ([]api.UnmetOptions, error) {
	d, unmet, end := u.Deployment, u.Unmet, time.Now().Add(answerMax)
	answered := func() bool {
		return !slices.ContainsFunc(unmet, func(o api.UnmetOptions) bool { return o.Status == api.UnmetAsked })
	}
	if answered() {
		return unmet, nil
	}
	work := rackWork("change at AWS", "resources -a "+string(d.App))
	err := s.Await(ctx, work, time.Second, func() (bool, error) {
		err := rack.WatchDeployment(ctx, d.App, string(d.ID), func(now api.DeploymentUpdate) error {
			unmet = now.Unmet
			return nil
		})
		return err == nil && (answered() || time.Now().After(end)), err
	})
	return unmet, err
}
