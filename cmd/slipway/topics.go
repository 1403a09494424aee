package main

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// daily are the commands that slipway shows by itself, in the order in which people need them.
const daily = "login deploy open logs status why deployments rollback env domains resources volumes backups " +
	"scale run exec start apps console"

// topic is a heading in the help, with its commands.
type topic struct{ title, commands string }

// topics are the headings of `slipway help --all`, and of the commands that have many subcommands.
var topics = map[string][]topic{
	"slipway": {
		{"Build and deploy:", "builds deploy deployments git import init pipeline promote releases rollback start"},
		{"Run your app:", "apps domains env exec jobs open ps restart run scale timers"},
		{"Keep its data:", "backups resources volumes"},
		{"Find out what is happening:", "events logs metrics status why"},
		{"Manage the rack:", "console nodes rack"},
		{"Set up this machine:", "completion context help login"},
	},
	"slipway apps": {
		{"Create and remove:", "clone create export import list remove rename templates undelete"},
		{"Control:", "cancel lock move network pause resume set start stop unlock wait"},
		{"Inspect:", "info operations password recommend requests visit"},
		{"Write a manifest:", "schema validate"},
	},
	"slipway rack": {
		{"Install and upgrade:", "apply export install join-token servers uninstall upgrade version"},
		{"Back up and protect:", "backup bucket ca drill encrypt"},
		{"Give access:", "access logins mcp teams tokens"},
		{"Receive traffic:", "addresses certs domain"},
		{"Provide for apps:", "aws images registries resources"},
		{"Plan capacity:", "capacity disk pools risks what-if"},
		{"Monitor:", "alerts drains logs ps"},
	},
}

// addTopics puts the commands below parent under their headings.
func addTopics(parent *cobra.Command) {
	for _, topic := range topics[parent.CommandPath()] {
		parent.AddGroup(&cobra.Group{ID: topic.title, Title: topic.title})
		for _, c := range parent.Commands() {
			if slices.Contains(strings.Fields(topic.commands), c.Name()) {
				c.GroupID = topic.title
				addTopics(c)
			}
		}
	}
}
