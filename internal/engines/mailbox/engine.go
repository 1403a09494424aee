// Package mailbox describes the SMTP server that the rack brings. The server itself is in cmd/slipbox.
package mailbox

import (
	"fmt"

	"slipway/api"
	"slipway/internal/engines/engine"
)

const port = 1025

// Mailbox returns the type smtp.
func Mailbox() *engine.Engine {
	return &engine.Engine{
		Type: api.TypeMailbox, Title: "Mail (SMTP)", Family: api.TypeMailbox, DefaultName: "mail",
		Image: api.BoxImage,

		Scheme: "smtp", Port: port, NoPassword: true, Memory: 64 * api.MiB, Options: []string{"cpu", "limit", "mem"},

		Command: command, Abilities: abilities(),
	}
}

func command(string, int64) []string {
	return []string{api.BoxProgram, "mailbox", fmt.Sprint(":", port)}
}

func abilities() engine.Abilities {
	a := engine.Stateless()
	a.Console = engine.Yes() // see api.MailCommand
	a.Connections = engine.No(engine.NoSessions)
	a.Activity = engine.No(engine.NoSessions)
	a.Settings.Ability = engine.No(engine.IsBuiltIn)
	a.Compose.Ability = engine.No(engine.IsBuiltIn)
	return a
}
