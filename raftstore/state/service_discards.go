package state

import (
	"slices"
	"strings"

	"slipway/api"
)

// AllowDiscard records that somebody has agreed to lose the files that copies of a service write at some paths outside
// their volumes.
type AllowDiscard struct {
	Key   api.ServiceKey
	Paths []string
}

// discardableMax limits the paths of a service. The oldest ones are forgotten, and need consent again.
const discardableMax = 8 * api.StraysMax

// Type is the name of the command in the log.
func (AllowDiscard) Type() string { return "allow_discard" }

func (cmd AllowDiscard) apply(c *change) *api.Error {
	s, err := c.service(cmd.Key)
	if err != nil {
		return err
	}
	earlier := slices.DeleteFunc(slices.Clone(s.Discardable), func(at string) bool {
		return slices.Contains(cmd.Paths, at)
	})
	all := append(earlier, cmd.Paths...)
	s.Discardable = all[max(0, len(all)-discardableMax):]
	c.saveService(s)
	c.event("service.scaled", s.Key.App, s.Key.String(), "its copies may discard "+strings.Join(cmd.Paths, ", "))
	return nil
}
