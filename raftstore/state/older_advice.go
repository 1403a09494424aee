package state

import (
	"regexp"

	"slipway/api"
)

// Apply stores some of its errors, for example as the outcome of a request or the failure of a build. Up to format 15,
// their advice has the command names that the help does not list. Servers of version 0.6 still store those names, and
// all replicas must store the same text.
var olderAdvice = []struct {
	listed *regexp.Regexp
	older  string
}{
	{regexp.MustCompile(`slipway rack (addresses|alerts|aws|certs|drains|logins|pools|registries|teams|tokens)\b`), "$1"},
	{regexp.MustCompile(`slipway apps (network|operations|templates)\b`), "$1"},
	{regexp.MustCompile(`slipway pipeline (proposals|workflows)\b`), "$1"},
	{regexp.MustCompile(`slipway git previews\b`), "previews"},
	{regexp.MustCompile(`slipway ps cp\b`), "cp"},
	{regexp.MustCompile(`slipway builds create\b`), "build"},
	{regexp.MustCompile(`slipway rollback\b`), "releases rollback"},
	{regexp.MustCompile(`slipway backups -a `), "resources backups -a "},
	{regexp.MustCompile(`slipway backups list -a `), "apps backups "},
	{regexp.MustCompile(`slipway backups list \S+ -a `), "volumes backups -a "},
	{regexp.MustCompile(`slipway backups create\b`), "resources backup"},
	{regexp.MustCompile(`slipway backups restore\b`), "resources restore"},
	{regexp.MustCompile(`slipway backups remove\b`), "apps backups delete"},
	{regexp.MustCompile(`slipway backups undo\b`), "volumes revert"},
}

// storedMessage returns the message of an error as the rack's format stores it.
func (c *change) storedMessage(err *api.Error) string {
	message := err.Message
	if !c.older().adviceHasHiddenNames() {
		return message
	}
	for _, advice := range olderAdvice {
		message = advice.listed.ReplaceAllString(message, "slipway "+advice.older)
	}
	return message
}
