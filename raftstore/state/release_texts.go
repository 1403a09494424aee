package state

import (
	"cmp"
	"slices"

	"slipway/api"
)

// SealTexts replaces settings by their sealed texts in all releases and builds of an app. It changes them all at once,
// so services that were the same in two releases stay the same, and nothing restarts.
type SealTexts struct {
	App    api.AppName
	Sealed map[string]string // by setting
}

// Type is the name of the command in the log.
func (SealTexts) Type() string { return "seal_texts" }

func (cmd SealTexts) apply(c *change) *api.Error {
	seal := func(setting string) string { return cmp.Or(cmd.Sealed[setting], setting) }
	for _, r := range slices.Collect(c.Releases(cmd.App)) {
		c.saveRelease(r.WithTexts(seal))
	}
	for _, b := range slices.Collect(c.Builds(cmd.App)) {
		sealed := *b
		sealed.Services = api.ServicesWithTexts(b.Services, seal)
		c.saveBuild(sealed)
	}
	c.changes.All = true // nothing else expects a release to change
	return nil
}
