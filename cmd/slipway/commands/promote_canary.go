package commands

import (
	"context"
	"fmt"
	"math"
	"strconv"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

// continueCanary lets the next share of the clients move to the new release.
func (s CLI) continueCanary(
	ctx context.Context, rack *client.Client, app api.AppName, args []string, p PromoteFlags,
) error {
	if len(args) > 0 {
		return shell.Usage("--continue acts on the deployment in progress, so it takes no release")
	}
	var d api.Deployment
	err := s.Step("Moving the next share of the clients", func() (string, error) {
		var err error
		d, err = rack.ContinueDeployment(ctx, app)
		return s.forScripts(string(d.ID)), err
	})
	if err != nil {
		return err
	}
	p.notesPrinted = true
	return s.afterPromotion(ctx, rack, app, d, p)
}

// canaryFigures describes the requests to one release.
func canaryFigures(f api.CanaryFigures) string {
	text := fmt.Sprintf("%s, %d failed", shell.Count(int(f.Requests), "request"), f.Errors)
	if f.Abandoned > 0 {
		text += fmt.Sprintf(", %d abandoned", f.Abandoned)
	}
	if f.ClientErrors > 0 {
		text += fmt.Sprintf(", %d with 4xx", f.ClientErrors)
	}
	if f.Latency > 0 { // with two digits
		digits := len(strconv.FormatInt(int64(f.Latency), 10))
		text += fmt.Sprintf(", p90 %s", f.Latency.Round(time.Duration(math.Pow10(digits-2))))
	}
	return text
}
