package main

import (
	"strings"

	"github.com/spf13/cobra"
)

// daily are the commands that slipway shows by itself, in the order in which people need them.
const daily = "login deploy open logs status why deployments rollback env resources scale run exec start apps console"

// topics are the headings of `slipway help --all`, with their commands.
var topics = []struct{ title, commands string }{
	{"Build and deploy:", "build builds deploy deployments git import init mcp pipeline previews promote proposals " +
		"propose releases rollback schema start templates test validate workflows"},
	{"Your app:", "apps balancers cp domains env exec logs metrics network open proxy ps requests resources restart run " +
		"scale services jobs timers top volumes operations"},
	{"Find out why:", "alerts capacity events explain recommend risks status visit what-if why why-not"},
	{"The rack:", "addresses aws certs drains images nodes pools rack registries logins teams tokens"},
	{"This machine:", "completion console context help login logout switch version whoami"},
}

// addTopics puts the commands of the root under their headings.
func addTopics(root *cobra.Command) {
	for _, topic := range topics {
		root.AddGroup(&cobra.Group{ID: topic.title, Title: topic.title})
		for name := range strings.FieldsSeq(topic.commands) {
			for _, c := range root.Commands() {
				if c.Name() == name {
					c.GroupID = topic.title
				}
			}
		}
	}
	root.SetHelpCommandGroupID(topics[len(topics)-1].title)
}
